package joining

// This file lets the goroutines that copy the maps use the [Machine]. Its exported methods
// implement the interface Joining of package replication. Those that wait for the loop return zero
// values once the node is closed.

// publish makes the join progress visible to other goroutines. The loop calls it after each input
// to the state machine.
func (r *Tracker) publish() {
	if standing := r.machine.Standing(); standing != r.Standing() {
		r.standing.Store(new(standing))
		r.changed.Notify()
	}
}

// Standing returns how far the node has joined. It does not wait.
func (r *Tracker) Standing() Standing { return *r.standing.Load() }

// Changed returns a channel that is closed when the result of Standing next changes. It does not
// wait.
func (r *Tracker) Changed() <-chan struct{} { return r.changed.Next() }

// IsWaiting reports whether the node lacks the maps, and knows of a seed or a member that may have
// them.
func (r *Tracker) IsWaiting() bool {
	return r.env.Ask(func() bool { return !r.machine.Standing().HasMaps() && r.machine.IsWaiting(r.env.Clock()) })
}

// NoteCopy tells the machine that the maps of a member have been copied.
func (r *Tracker) NoteCopy(c Copy) {
	r.env.DoIfOpen(func() {
		r.machine.NoteCopy(c, r.env.Clock())
		r.publish()
	})
}

// NoteLongCopy tells the machine that a copy of the maps goes on after its first batch.
func (r *Tracker) NoteLongCopy(c Copy) {
	r.env.DoIfOpen(func() { r.machine.NoteLongCopy(c, r.env.Clock()) })
}

// BeginSearch returns the first step of a search for the cluster's maps.
func (r *Tracker) BeginSearch() Step {
	return r.env.Ask(func() Step {
		defer r.publish()
		return r.machine.BeginSearch(r.env.Clock())
	})
}

// ContinueSearch takes the outcome of the previous step of the search, and returns the next step.
func (r *Tracker) ContinueSearch(o Outcome) Step {
	return r.env.Ask(func() Step {
		defer r.publish()
		return r.machine.ContinueSearch(o, r.env.Clock())
	})
}
