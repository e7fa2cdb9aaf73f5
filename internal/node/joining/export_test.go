package joining

// RefuseLists makes a tracker treat every list as too long for an answer.
func (r *Tracker) RefuseLists() { r.maxList.Store(0) }
