package swim

import "time"

// AwaitRestarts gives the members that this core has never heard from some time to come back. Until
// then it may suspect them, but declares them down only if another member has. Call it after
// [Core.Restore] of a state that was saved after a leave: the members in it may have left since, and
// can say so only when they run again.
func (c *Core[ID, Addr]) AwaitRestarts(d time.Duration, rt Runtime[ID]) {
	c.begin(rt)
	defer c.end()
	c.suspicions.awaitUntil(c.now.Add(d))
}

func (t *suspicions[ID, Addr]) awaitUntil(end Instant) { t.awaitEnd = end }

// noteVerdict ends the wait for a suspect if an update says that it is down.
func (t *suspicions[ID, Addr]) noteVerdict(s *suspicion[ID, Addr], u *Update[ID]) {
	if u.State == Down && t.now < t.awaitEnd {
		s.isDownElsewhere = true
	}
}

// isAwaited reports whether the verdict on a suspect waits for its restart. Rule 4.14.
func (t *suspicions[ID, Addr]) isAwaited(slot uint32, s *suspicion[ID, Addr]) bool {
	return t.now < t.awaitEnd && t.members.times(slot).heard == 0 && !s.isDownElsewhere
}
