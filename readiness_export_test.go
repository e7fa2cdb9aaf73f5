package selkie

// SetAskForList lets a test of a running node count the questions for a member list.
func (r *readiness) SetAskForList(ask func(to ID, byStream bool)) { r.members.askForList = ask }
