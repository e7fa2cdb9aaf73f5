package swim

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
)

// DropOldNews is the earlier name of [DropOldRecord].
//
// Deprecated: Use [DropOldRecord].
const DropOldNews = DropOldRecord

// Told is the earlier name of [Guard.Notified].
//
// Deprecated: Use [Guard.Notified].
func (g *Guard[ID, Addr]) Told(n Notification[ID]) { g.Notified(n) }

// UnmarshalJSON reads the word of [State.MarshalText], or the number that release 0.1 wrote.
func (s *State) UnmarshalJSON(text []byte) error {
	word := string(text)
	if word == "null" {
		return nil
	}
	unquoted, err := strconv.Unquote(word)
	if err == nil {
		word = unquoted
	}
	return s.UnmarshalText([]byte(word))
}

// isStable reports whether the digest is stable, under either name of the field.
func (d Digest) isStable() bool { return d.Stable || d.Settled }

// Clone returns a core in the same state. The two share only the codec, the broadcast handler and
// the functions of [Core.Believe] and [Core.UseConnections]. Outstanding timer events are
// outstanding for the clone, too. It draws from rnd: if that is in the same state as the
// original's, both act alike.
//
// Deprecated: Give a new core the same inputs and seed, or pass [Core.State] to its [Core.Apply].
func (c *Core[ID, Addr]) Clone(rnd *rand.Rand) *Core[ID, Addr] {
	d := *c
	d.rnd = rnd
	d.rt = nil
	d.reconnect()
	d.unshare()
	return &d
}

// reconnect points the parts of a copied core at each other, as connect does for a new one.
func (c *Core[ID, Addr]) reconnect() {
	c.members.env = &c.env
	c.health.env = &c.env
	c.health.members = &c.members
	c.self.env = &c.env
	c.self.members = &c.members
	c.self.health = &c.health
	c.suspicions.env = &c.env
	c.suspicions.members = &c.members
	c.suspicions.health = &c.health
	c.suspicions.self = &c.self
	c.queue.env = &c.env
	c.queue.members = &c.members
	c.queue.self = &c.self
	c.contacts.env = &c.env
	c.contacts.members = &c.members
	c.contacts.self = &c.self
	c.partners.env = &c.env
	c.partners.members = &c.members
	c.partners.health = &c.health
	c.partners.suspicions = &c.suspicions
	c.introductions.partners, c.detector.partners, c.gossip.partners, c.leaver.partners = &c.partners, &c.partners, &c.partners, &c.partners
	c.relayChoice.env = &c.env
	c.relayChoice.members = &c.members
	c.relayChoice.health = &c.health
	c.relayChoice.partners = &c.partners
	c.notices.relayChoice = &c.relayChoice
	c.detector.relayChoice = &c.relayChoice
	c.sender.env = &c.env
	c.sender.members = &c.members
	c.sender.self = &c.self
	c.sender.suspicions = &c.suspicions
	c.sender.queue = &c.queue
	c.sender.contacts = &c.contacts
	c.notices.env = &c.env
	c.notices.members = &c.members
	c.notices.health = &c.health
	c.notices.self = &c.self
	c.notices.suspicions = &c.suspicions
	c.notices.contacts = &c.contacts
	c.notices.sender = &c.sender
	c.join.env = &c.env
	c.join.members = &c.members
	c.join.self = &c.self
	c.join.contacts = &c.contacts
	c.join.sender = &c.sender
	c.join.health = &c.health
	c.sync.env = &c.env
	c.sync.members = &c.members
	c.sync.self = &c.self
	c.sync.sender = &c.sender
	c.sync.join = &c.join
	c.merger.env = &c.env
	c.merger.members = &c.members
	c.merger.health = &c.health
	c.merger.self = &c.self
	c.merger.suspicions = &c.suspicions
	c.merger.queue = &c.queue
	c.merger.contacts = &c.contacts
	c.merger.sender = &c.sender
	c.merger.notices = &c.notices
	c.merger.join = &c.join
	c.merger.sync = &c.sync
	c.introductions.env = &c.env
	c.introductions.members = &c.members
	c.introductions.health = &c.health
	c.introductions.self = &c.self
	c.introductions.suspicions = &c.suspicions
	c.introductions.contacts = &c.contacts
	c.introductions.sender = &c.sender
	c.introductions.merger = &c.merger
	c.introductions.join = &c.join
	c.detector.env = &c.env
	c.detector.members = &c.members
	c.detector.health = &c.health
	c.detector.self = &c.self
	c.detector.suspicions = &c.suspicions
	c.detector.sender = &c.sender
	c.detector.join = &c.join
	c.detector.merger = &c.merger
	c.detector.introductions = &c.introductions
	c.relays.env = &c.env
	c.relays.members = &c.members
	c.relays.health = &c.health
	c.relays.self = &c.self
	c.relays.suspicions = &c.suspicions
	c.relays.sender = &c.sender
	c.relays.merger = &c.merger
	c.relays.introductions = &c.introductions
	c.gossip.env = &c.env
	c.gossip.members = &c.members
	c.gossip.self = &c.self
	c.gossip.queue = &c.queue
	c.gossip.sender = &c.sender
	c.gossip.notices = &c.notices
	c.gossip.introductions = &c.introductions
	c.gossip.health = &c.health
	c.holds.env = &c.env
	c.holds.members = &c.members
	c.holds.self = &c.self
	c.holds.suspicions = &c.suspicions
	c.holds.contacts = &c.contacts
	c.holds.sender = &c.sender
	c.holds.join = &c.join
	c.holds.introductions = &c.introductions
	c.state.env = &c.env
	c.state.members = &c.members
	c.state.self = &c.self
	c.state.sender = &c.sender
	c.state.introductions = &c.introductions
	c.leaver.env = &c.env
	c.leaver.members = &c.members
	c.leaver.self = &c.self
	c.leaver.contacts = &c.contacts
	c.leaver.queue = &c.queue
	c.leaver.sender = &c.sender
	c.leaver.introductions = &c.introductions
	c.leaver.detector = &c.detector
}

// unshare gives a copied core memory of its own. TestCloneSharesNoMemory names a field that is
// missing.
func (c *Core[ID, Addr]) unshare() {
	c.in = Packet[ID]{}
	c.ids.buf = nil
	c.sender.unshare()
	c.members.unshare()
	c.queue.unshare()
	c.sync.unshare()
	c.contacts.requests.unshare()
	c.notices.sent.unshare()
	c.join.pagesSent.unshare()
	unsharePages(&c.suspicions.pages)
	unshare(&c.suspicions.free)
	unshare(&c.contacts.list)
	unshare(&c.partners.chosen)
	unshare(&c.partners.guests, &c.partners.excused)
	unshare(&c.partners.slots)
	unshare(&c.notices.recentlyDead)
	unshare(&c.notices.alerts, &c.leaver.acked)
	unshare(&c.introductions.list)
	unshare(&c.detector.probe.helpers)
	unshare(&c.holds.tests)
	unshare(&c.holds.calls)
	unshare(&c.relays.list)
	unshare(&c.state.held)
	for i := range c.state.held {
		held := &c.state.held[i]
		unshare(&held.items)
		for j := range held.items {
			unshare(&held.items[j])
		}
	}
}

func (s *sender[ID, Addr]) unshare() { s.out, s.data = Packet[ID]{}, nil }

func (m *members[ID, Addr]) unshare() {
	m.journal = nil // it belongs to the guard of the original
	m.index, m.tombstones = m.index.Clone(), m.tombstones.Clone()
	unsharePages(&m.pages)
	unshare(&m.active.slots, &m.active.soon, &m.lost.slots, &m.lost.soon, &m.drawn.table, &m.urn, &m.picked)
}

func (q *queue[ID, Addr]) unshare() {
	for i := range q.updates.rings {
		q.updates.rings[i] = q.updates.rings[i].Clone()
	}
	unshare(&q.leaves)
	unshare(&q.gathered)
	unshare(&q.payloads.taken)
	unshare(&q.payloads.items, &q.payloads.scratch)
	for _, list := range [][]payload{q.payloads.items, q.payloads.scratch} {
		for i := range list {
			unshare(&list[i].data)
		}
	}
}

func (s *syncer[ID, Addr]) unshare() {
	s.received, s.peeler = syncBody{}, s.peeler.Clone()
	s.recordsSent.unshare()
	unshare(&s.cells, &s.diff, &s.sketch.Cells)
	unshare(&s.corrections, &s.lacked)
	unshare(&s.body)
	unshare(&s.symbols)
	unshare(&s.incoming)
	for i := range s.incoming {
		unshare(&s.incoming[i].cells, &s.incoming[i].diff)
	}
}

func (l *addressLog[Addr]) unshare() {
	l.entries = maps.Clone(l.entries)
	unshare(&l.ring)
}

// unshare replaces slices by copies.
func unshare[T any](lists ...*[]T) {
	for _, list := range lists {
		*list = slices.Clone(*list)
	}
}

// unsharePages replaces a slice, and what it points to, by copies.
func unsharePages[T any](pages *[]*T) {
	unshare(pages)
	for i, page := range *pages {
		(*pages)[i] = new(*page)
	}
}
