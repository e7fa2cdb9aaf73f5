package swim

import (
	"slices"
	"time"
)

// Others may name any address, also of a host that never heard of us. Until somebody there
// has answered us, the address is not reached: it gets introductions, which are small packets,
// and few of them.

// An introduction asks a member that was never reached whether it is there.
type introduction[ID any] struct {
	id     ID
	inc    Incarnation // of the member then
	at     Instant
	gossip bool // a round of gossip chose the member, and its packet waits for the answer
}

const (
	// maxIntroductions is how many introductions may wait for an answer.
	maxIntroductions = 6
	// introductionSize is the size to which an introduction is padded: its answer needs as
	// many bytes.
	introductionSize = 40
	// alertPeriods is how many periods lie between two alerts to a member that was never
	// reached and is unconfirmed. The time doubles with each that is not answered.
	alertPeriods = 16
)

// isReached reports whether the address of a member is known to be real: a member there
// has answered us, or our owner named it.
func (r *record[ID]) isReached() bool { return r.flags&(isVerified|wasReached) != 0 }

// isGivenUp reports whether a member that was never reached is accused by us, or has the two
// accusers that a verdict needs. It gets no more introductions. Members that reached it tell
// it of the suspicion.
func (t *suspicions[ID, Addr]) isGivenUp(r *record[ID]) bool {
	if r.isReached() || r.state != Suspect {
		return false
	}
	s := t.at(r.suspicion)
	return s.ownProbe || s.n >= 2
}

// gossipWith sends a gossip to a member, if it was reached.
func (c *Core[ID, Addr]) gossipWith(to uint32, with content) {
	if r := c.members.at(to); r.isReached() {
		c.send(to, Header[ID]{Dst: r.id, Message: MessageGossip}, c.cfg.MaxPacket, with)
	}
}

// introduce asks a member that was never reached whether it is there, by a small announce. It
// does so ever more rarely, as long as the member does not answer.
func (c *Core[ID, Addr]) introduce(to uint32, gossip bool) {
	r := c.members.at(to)
	if r.isReached() || c.suspicions.isGivenUp(r) || len(c.join.introductions) == maxIntroductions || c.join.requests.backsOff(r.id.Addr(), c.now, c.cfg.Period) {
		return
	}
	c.join.introductions = append(c.join.introductions, introduction[ID]{r.id, r.inc, c.now, gossip})
	c.join.requests.request(r.id.Addr(), c.now)
	p := &c.out
	p.Reset()
	p.Header = Header[ID]{Dst: r.id, Message: MessageAnnounce}
	p.PadTo = introductionSize
	c.transmit(p, c.cfg.MaxPacket)
}

// endIntroductions suspects the members that have not answered an introduction for as long as a
// probe takes, but none that still speaks to us: the network may only lose
// what we send.
func (c *Core[ID, Addr]) endIntroductions() {
	for len(c.join.introductions) > 0 && c.now.Sub(c.join.introductions[0].at) >= c.detector.health.scale(c.cfg.Period) {
		i := c.join.introductions[0]
		c.join.introductions = slices.Delete(c.join.introductions, 0, 1)
		if slot, active := c.members.activeSlot(i.id); active && !c.members.at(slot).isReached() && !c.self.renewal.wanted && !c.members.speaks(slot, c.now, c.cfg.Period) {
			c.suspectByProbe(slot, c.members.at(slot), i.inc, prioSuspect)
		}
	}
}

// speaks reports whether we heard a member lately: within the time in which it probes about
// everybody once.
func (m *members[ID, Addr]) speaks(slot uint32, now Instant, period time.Duration) bool {
	heard := m.times(slot).heard
	return heard > 0 && now.Sub(heard) < multiple(period, 2*m.active.len())
}

// noteAnswer notes that a member answered us, so that its address is right.
func (c *Core[ID, Addr]) noteAnswer(r *record[ID]) {
	wasReached := r.isReached()
	r.flags |= isVerified
	if !wasReached {
		c.join.introductions = slices.DeleteFunc(c.join.introductions, func(i introduction[ID]) bool {
			c.pending.gossipBack = c.pending.gossipBack || i.id == r.id && i.gossip
			return i.id == r.id
		})
		c.noteAlive(r)
	}
}

// alertSuspect tells a suspect of the suspicion. A member that was never reached hears
// of it ever more rarely, as long as it does not answer.
func (c *Core[ID, Addr]) alertSuspect(to uint32) {
	r := c.members.at(to)
	if !r.isReached() {
		if r.state == Suspect && c.suspicions.at(r.suspicion).n >= 2 || c.join.requests.backsOff(r.id.Addr(), c.now, alertPeriods*c.cfg.Period) {
			return
		}
		c.join.requests.request(r.id.Addr(), c.now)
	}
	c.send(to, Header[ID]{Dst: r.id, Message: MessageGossip}, c.cfg.MaxPacket, headerOnly)
}

// Reached reports whether somebody at the address of a member has answered us, or the owner named
// the address. Others may name any address, so an owner sends packets of its own only to such members.
func (c *Core[ID, Addr]) Reached(id ID) bool {
	slot, known := c.members.find(id.Addr())
	return known && c.members.at(slot).id == id && c.members.at(slot).isReached()
}

// Unanswered reports whether a member that was never reached was asked whether it is
// there, and has not answered for a period.
func (c *Core[ID, Addr]) Unanswered(id ID) bool {
	e := c.join.requests.entries[id.Addr()]
	return !c.Reached(id) && e.unanswered && (e.count > 1 || c.now.Sub(e.at) > c.cfg.Period)
}
