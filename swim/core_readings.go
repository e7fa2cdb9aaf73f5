package swim

import "iter"

// Self returns our own record. Its state is Down if we were declared down and could not
// renew.
func (c *Core[ID, Addr]) Self() Member[ID] { return c.self.member() }

// Config returns the configuration in force, defaults filled in.
func (c *Core[ID, Addr]) Config() Config { return c.cfg }

// MaxPayload returns the bytes of the largest payload that fits into a packet.
func (c *Core[ID, Addr]) MaxPayload() int { return c.maxPayload() }

// Stats returns the counters and sizes.
func (c *Core[ID, Addr]) Stats() Stats {
	s := c.stats
	s.Alive = c.members.byState[Alive]
	s.Suspect = c.members.byState[Suspect]
	s.Down = c.members.byState[Down]
	s.Left = c.members.byState[Left]
	s.Unconfirmed = c.members.byState[countUnconfirmed]
	s.Health = c.health.score
	s.Backlog = c.queue.updates.len()
	s.Broadcasts = len(c.queue.payloads.items)
	s.Relays = c.relays.count()
	return s
}

// NumActive returns how many members take part, not counting ourselves.
func (c *Core[ID, Addr]) NumActive() int { return c.members.numActive() }

// Member returns the member at an address as the owner was told of it: an unconfirmed
// one is down.
func (c *Core[ID, Addr]) Member(at Addr) (Member[ID], bool) {
	slot, ok := c.members.find(at)
	if !ok {
		return Member[ID]{}, false
	}
	return c.members.at(slot).ownerView(), true
}

// Reached reports whether somebody at the address of a member has answered us, or the owner named
// the address. Others may name any address, so an owner sends packets of its own only to such members.
func (c *Core[ID, Addr]) Reached(id ID) bool {
	slot, known := c.members.findID(id)
	return known && c.members.at(slot).isReached()
}

// Unanswered reports whether a member that was never reached was asked whether it is
// there, and has not answered for a period.
func (c *Core[ID, Addr]) Unanswered(id ID) bool { return !c.Reached(id) && c.contacts.isSilent(id) }

// Probing returns the target of the running probe, until that is answered. A driver with a second way to
// a member can repeat the ping there when [TimerIndirect] is due.
func (c *Core[ID, Addr]) Probing() (target ID, isUnanswered bool) {
	p := &c.detector.probe
	return p.target, p.running && !p.acked
}

// Synced reports whether the latest comparison, such as one of [Core.Sync], was with a member, and
// has found no record there that this core lacks.
func (c *Core[ID, Addr]) Synced(with ID) bool { return c.sync.with == with && c.sync.lacksNone }

// Reading reports whether the list of another member is still being read.
func (c *Core[ID, Addr]) Reading() bool {
	return c.join.isReading()
}

// Active yields the active members, in no particular order but always the same. The
// core must not be changed meanwhile.
func (c *Core[ID, Addr]) Active() iter.Seq[Member[ID]] {
	return func(yield func(Member[ID]) bool) {
		for _, slot := range c.members.active.slots {
			if !yield(c.members.at(slot).member()) {
				return
			}
		}
	}
}

// Known yields all members that are remembered, down and left ones too, as the owner
// was told of them. The core must not be changed meanwhile.
func (c *Core[ID, Addr]) Known() iter.Seq[Member[ID]] {
	return func(yield func(Member[ID]) bool) {
		for _, r := range c.members.each {
			if !yield(r.ownerView()) {
				return
			}
		}
	}
}

// State yields all records as others get them, and our own record first. [Core.Restore] and
// [Core.Apply] take them. The By of an update is valid until the next one. The core
// must not be changed meanwhile. Doubted members are included, and dismissed ones are not.
func (c *Core[ID, Addr]) State() iter.Seq[Update[ID]] {
	return func(yield func(Update[ID]) bool) {
		if !yield(Update[ID]{Member: c.Self()}) {
			return
		}
		for slot, r := range c.members.each {
			if r.isDismissed() {
				continue
			}
			var u Update[ID]
			c.suspicions.fillUpdate(&u, r)
			if !r.state.Active() {
				u.Remaining = c.members.remaining(slot)
			}
			if !yield(u) {
				return
			}
		}
	}
}
