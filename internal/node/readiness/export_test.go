package readiness

import "github.com/selkie-go/selkie/swim"

// SetAskForList lets a test of a running node count the questions for a member list.
func (r *Tracker) SetAskForList(ask func(to swim.ID, byStream bool)) { r.cfg.AskForList = ask }
