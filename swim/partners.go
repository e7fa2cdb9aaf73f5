package swim

import (
	"cmp"
	"slices"
	"time"
)

// UseConnections tells the core that its packets travel over connections, which are expensive to
// open; nil ends that. With [Config.HoldStreams] and more than 40 members, the core then talks to
// only a few of them, and waits up to ten seconds for a handshake before it takes a member for
// silent.
//
// hadHandshake reports whether a handshake with a member is running, or has succeeded within the
// given time. A handshake begins when the member's machine accepts the connection. The function
// must not call the core.
func (c *Core[ID, Addr]) UseConnections(hadHandshake func(with ID, within time.Duration) bool) {
	c.hadHandshake = hadHandshake
}

const (
	// maxFullMesh is the size of the largest cluster in which every member connects to all others.
	maxFullMesh = 40
	// maxPartners and maxGuests bound partners.chosen and partners.guests.
	maxPartners, maxGuests = 5, 12
	// rotationPeriods is the mean number of periods after which the oldest partner is replaced.
	rotationPeriods = 64
	// guestPeriods is how long a guest stays one. A healthy member probes each partner three times
	// in that time.
	guestPeriods = 6 * maxPartners
	// censusPeriods is how many periods lie between two censuses.
	censusPeriods = 8
	// handshakeTime is how long handshakes excuse the silence of a member.
	handshakeTime = 10 * time.Second
	// maxConnecting bounds partners.excused. The oldest makes way.
	maxConnecting = 32
)

// savesConnections reports whether the rules of section 12 apply.
func (m *members[ID, Addr]) savesConnections() bool {
	return m.hadHandshake != nil && m.numActive() >= maxFullMesh && m.holdsStreams()
}

// partners decides which members we talk to if each costs a connection. These are our circle: the
// partners that we have chosen, the guests that have chosen us, and the next member on the ring.
type partners[ID Identity[ID, Addr], Addr comparable] struct {
	*env[ID]
	members    *members[ID, Addr]
	health     *health[ID, Addr]
	suspicions *suspicions[ID, Addr]

	chosen    []ID        // the oldest first
	turn      int         // the index of the partner that was probed last
	guests    []dated[ID] // with their latest request, the oldest first
	excused   []dated[ID] // with the beginning of their silence, the oldest first
	censusDue Instant
	slots     []uint32 `hash:"-"` // the result of circle
}

// A dated is a member and an instant.
type dated[ID any] struct {
	id ID
	at Instant
}

// renew drops the partners that have failed, and now and then the oldest. It adds one at a time, so
// that a mass join does not ask for all its handshakes at once. After a failed probe it fills all
// places, because many members may be gone. It returns the partners. Rule 12.1.
func (p *partners[ID, Addr]) renew() []ID {
	p.chosen = slices.DeleteFunc(p.chosen, p.hasFailed)
	if slices.ContainsFunc(p.chosen, func(id ID) bool { return p.hadHandshake(id, 0) }) {
		return p.chosen
	}
	if len(p.chosen) == maxPartners && below(p.rnd, rotationPeriods) == 0 {
		p.chosen = slices.Delete(p.chosen, 0, 1)
	}
	wanted := maxPartners - len(p.chosen)
	if !p.health.isNetworkBad() {
		wanted = min(wanted, 1)
	}
	isUnfit := func(slot uint32) bool {
		r := p.members.at(slot)
		return r.state != Alive || slices.Contains(p.chosen, r.id)
	}
	for _, slot := range p.members.pick(wanted, isUnfit) {
		p.chosen = append(p.chosen, p.members.at(slot).id)
	}
	return p.chosen
}

// takeCensus marks the members that have been alive for some periods, if that is due. We never talk
// to most of them, but others would have accused a member that was made up. Rule 12.5.
func (p *partners[ID, Addr]) takeCensus() {
	if p.now < p.censusDue {
		return
	}
	p.censusDue = p.now.Add(multiple(p.cfg.Period, censusPeriods))
	for _, slot := range p.members.active.slots {
		switch r := p.members.at(slot); {
		case r.state != Alive:
		case r.flags&wasListed != 0:
			r.flags |= isEstablished
		default:
			r.flags |= wasListed
		}
	}
}

// takesNotices reports whether a member may be told that it is suspected or down, however often
// that was in vain.
func (r *record[ID]) takesNotices() bool { return r.isReached() || r.flags&isEstablished != 0 }

// hasFailed reports whether a member is no longer active, or has not answered us.
func (p *partners[ID, Addr]) hasFailed(id ID) bool {
	slot, active := p.members.activeSlot(id)
	return !active || p.suspicions.weAccuse(p.members.at(slot))
}

// noteRequest makes the sender of a ping or an announce a guest. Without guests, a member that
// nobody has chosen yet would get gossip from only one other. Rule 12.2.
func (p *partners[ID, Addr]) noteRequest(h *Header[ID]) {
	if p.hadHandshake == nil || h.Message != MessagePing && h.Message != MessageAnnounce {
		return
	}
	p.guests = slices.DeleteFunc(p.guests, func(g dated[ID]) bool { return g.id == h.Src })
	if len(p.guests) == maxGuests {
		p.guests = slices.Delete(p.guests, 0, 1)
	}
	p.guests = append(p.guests, dated[ID]{h.Src, p.now})
}

// circle returns the active members of our circle. The result is valid until the next call.
func (p *partners[ID, Addr]) circle() []uint32 {
	p.slots = p.slots[:0]
	add := func(id ID) {
		if slot, active := p.members.activeSlot(id); active && !slices.Contains(p.slots, slot) {
			p.slots = append(p.slots, slot)
		}
	}
	if next := &p.members.successor; next.known {
		add(next.id)
	}
	for _, id := range p.chosen {
		add(id)
	}
	for _, g := range p.guests {
		if p.now.Sub(g.at) < multiple(p.cfg.Period, guestPeriods) {
			add(g.id)
		}
	}
	return p.slots
}

// pick is [members.pick] for the receivers of packets. Rule 12.2.
func (p *partners[ID, Addr]) pick(k int, reject func(slot uint32) bool) []uint32 {
	if !p.members.savesConnections() {
		return p.members.pick(k, reject)
	}
	return p.members.pickAmong(p.circle(), k, reject)
}

// next returns the partner whose turn it is to be probed, among those that were reached.
func (p *partners[ID, Addr]) next() (slot uint32, found bool) {
	for range p.chosen {
		p.turn = (p.turn + 1) % len(p.chosen)
		if slot, active := p.members.activeSlot(p.chosen[p.turn]); active && p.members.at(slot).isReached() {
			return slot, true
		}
	}
	return none, false
}

// wasConnecting reports whether a packet that was sent at an instant may have had to wait for a
// handshake.
func (m *members[ID, Addr]) wasConnecting(to ID, sent Instant) bool {
	return m.savesConnections() && m.hadHandshake(to, m.now.Sub(sent))
}

// excuse reports whether a handshake explains why a member has not answered a packet. The machine
// of a hung process accepts one connection after another, so the excuse lasts only for a time.
// Rule 12.4.
func (p *partners[ID, Addr]) excuse(id ID, sent Instant) bool {
	if !p.members.wasConnecting(id, sent) {
		return false
	}
	p.excused = slices.DeleteFunc(p.excused, func(e dated[ID]) bool {
		slot, active := p.members.activeSlot(e.id)
		return !active || p.members.times(slot).heard > e.at
	})
	if i := slices.IndexFunc(p.excused, func(e dated[ID]) bool { return e.id == id }); i >= 0 {
		return p.now.Sub(p.excused[i].at) < handshakeTime
	}
	if len(p.excused) == maxConnecting {
		p.excused = slices.Delete(p.excused, 0, 1)
	}
	p.excused = append(p.excused, dated[ID]{id, sent})
	return true
}

// check returns an error if a table is beyond its limit.
func (p *partners[ID, Addr]) check() error {
	return cmp.Or(
		checkSize("partners", len(p.chosen), maxPartners),
		checkSize("guests", len(p.guests), maxGuests),
		checkSize("excused members", len(p.excused), maxConnecting),
	)
}
