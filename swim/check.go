package swim

import (
	"errors"
	"fmt"
)

// A Violation is an invariant that a core broke.
type Violation struct {
	Invariant string // its name in docs/internals/simulation.md, such as "S1"
	What      string // a description
}

// Error returns "invariant: what".
func (v *Violation) Error() string { return v.Invariant + ": " + v.What }

func violation(invariant, format string, args ...any) error {
	return &Violation{invariant, fmt.Sprintf(format, args...)}
}

// checkSize returns an error if a table is beyond its limit.
func checkSize(what string, size, limit int) error {
	if size <= limit {
		return nil
	}
	return tooMany(what, size, limit) // apart, so that checkSize is inlined
}

func tooMany(what string, size, limit int) error {
	return violation("S16", "%d %s, at most %d", size, what, limit)
}

// check runs the checks of the parts whose cost does not grow with the cluster. A table keeps what
// an earlier configuration allowed, so most has the highest limits so far.
func (c *Core[ID, Addr]) check(most *Config) error {
	return errors.Join(
		c.members.check(most), c.health.check(), c.self.check(), c.queue.check(most), c.contacts.check(), c.partners.check(),
		c.notices.check(), c.join.check(), c.sync.check(), c.introductions.check(), c.detector.check(most),
		c.holds.check(), c.relays.check(most), c.gossip.check(), c.state.check(), c.leaver.check(),
	)
}
