package swim

import (
	"cmp"
	"fmt"
)

// A Violation is an invariant that a core broke.
type Violation struct {
	Invariant string // its name in docs/simulation.md, such as "S1"
	What      string // a description
}

// Error returns "invariant: what".
func (v *Violation) Error() string { return v.Invariant + ": " + v.What }

func violation(invariant, format string, args ...any) error {
	return &Violation{invariant, fmt.Sprintf(format, args...)}
}

// checkSize returns an error if a table is beyond its limit.
func checkSize(what string, size, limit int) error {
	if size > limit {
		return violation("S16", "%d %s, at most %d", size, what, limit)
	}
	return nil
}

// checkParts runs the checks of the parts whose cost does not grow with the cluster. A table keeps what
// an earlier configuration allowed, so most has the highest limits so far.
func (c *Core[ID, Addr]) checkParts(most *Config) error {
	return cmp.Or(
		c.members.check(most), c.detector.check(most), c.gossip.check(most),
		c.notices.check(), c.join.check(), c.state.check(),
	)
}

// checkTasks checks that each part that has something to do has a timer event. Whether
// there is anybody to contact needs a look at all seeds, so it is checked only if lost.
func (c *Core[ID, Addr]) checkTasks(most *Config, lost bool) error {
	probe, gossip, forget := &c.timers.tasks[TimerProbe], &c.timers.tasks[TimerGossip], &c.timers.tasks[TimerForget]
	switch active := c.self.phase == phaseActive; {
	case active && !probe.armed:
		return violation("S37", "nothing will probe")
	case active && probe.due > c.now.Add(2*multiple(most.Period, 1+max(most.MaxHealth, 0))):
		return violation("S37", "the next probe comes at %v, now is %v", probe.due, c.now)
	case active && !gossip.armed && c.cfg.Gossip.Every != Off && c.anythingToTell():
		return violation("L8", "nothing will gossip")
	case active && gossip.armed && gossip.due > c.now.Add(c.cfg.Gossip.Every):
		return violation("L8", "the next gossip comes at %v, now is %v", gossip.due, c.now)
	case c.self.phase == phaseLeaving && !gossip.armed:
		return violation("S24", "nothing will end the leave")
	case lost && !c.timers.tasks[TimerAnnounceDown].armed && c.cfg.AnnounceDown.Every != Off && c.self.running() && c.join.anyLost(c.self.addr, &c.members):
		return violation("L7", "nothing will contact the lost")
	}
	if gone := c.members.numGone() + c.members.byState[countUnconfirmed]; gone > 0 {
		if next, any := c.members.tombstones.top(); !any || !forget.armed || forget.due > max(next.at, c.now) {
			return violation("S27", "%d are gone, forget at %v (armed %v), the first at %v", gone, forget.due, forget.armed, next.at)
		}
	}
	return nil
}

// checkRecord checks that a record agrees with all parts, and that a suspicion will end in time.
func (c *Core[ID, Addr]) checkRecord(slot uint32, most *Config) error {
	r := c.members.at(slot)
	err := cmp.Or(c.members.checkRecord(slot, c.self.addr), c.suspicions.checkRecord(r, c.now))
	if err != nil || r.state != Suspect || r.flags&isUnconfirmed != 0 || c.self.phase == phaseLeft {
		return err
	}
	switch s := c.suspicions.at(r.suspicion); {
	case !s.armed:
		return violation("S35", "nothing will end the suspicion of %v", r.id)
	case s.due > s.deadline() && c.detector.pause.frozenUntil == 0 && s.due > c.now.Add(most.Period):
		return violation("S35", "%v is judged at %v instead of %v", r.id, s.due, s.deadline())
	}
	return nil
}
