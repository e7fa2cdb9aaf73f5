package swim

import "time"

// A process that paused, or hears nobody, cannot tell whether others are silent. A pause
// shows by timer events that come late, a broken connection by packets that do not come.
// After both, no member is declared down until a packet arrives. That lasts no longer
// than a suspicion without confirmations: the others may really be gone.
type pause struct {
	frozenUntil Instant // after a pause: no verdict before this; 0 if there was none
	lastHeard   Instant // when a member that is not down was last heard, or we became active
}

// noteHeard notes that a packet from a member reached us. Verdicts may fall again.
func (p *pause) noteHeard(now Instant) { *p = pause{lastHeard: now} }

// noVerdictsBefore returns until when no member may be declared down, if nobody is heard
// before.
func (c *Core[ID, Addr]) noVerdictsBefore() Instant {
	p := &c.detector.pause
	until := p.frozenUntil
	if limit := c.cfg.DeafLimit; limit != Off && c.now.Sub(p.lastHeard) > limit {
		until = max(until, p.lastHeard.Add(limit).Add(c.longestSuspicion()))
	}
	return until
}

// longestSuspicion returns how long the suspicion of an active member lasts without
// confirmations.
func (c *Core[ID, Addr]) longestSuspicion() time.Duration {
	t := c.newSuspicionTimeout(c.members.active.len() - 1)
	return t.duration(0)
}

// isOverdue reports whether a task is so late that this process must have paused. Then
// packets that waited are handled before the late event.
func (c *Core[ID, Addr]) isOverdue() bool {
	return c.cfg.StallLimit != Off && c.timers.isLate(c.now, c.cfg.StallLimit)
}

// handlePause is told how late an event came. If that is too late, this process paused.
// Then all deadlines move by that time, and the running probe and introductions end without a
// result, because their answers may lie unread.
func (c *Core[ID, Addr]) handlePause(late time.Duration) {
	if c.cfg.StallLimit == Off || late <= c.cfg.StallLimit {
		return
	}
	c.stats.Pauses++
	c.detector.health.add(1)
	c.timers.shift(late, c.now)
	c.suspicions.shift(late, c.now)
	if c.detector.probe.running {
		c.detector.probe.clear()
		c.stats.ProbesVoid++
	}
	c.join.introductions = c.join.introductions[:0]
	p := &c.detector.pause
	p.lastHeard = p.lastHeard.Add(min(late, c.now.Sub(p.lastHeard)))
	p.frozenUntil = c.now.Add(c.longestSuspicion())
}
