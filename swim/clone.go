package swim

import (
	"math/rand/v2"
	"slices"

	"github.com/selkie-go/selkie/internal/sketch"
)

// Clone returns a core in the same state. It shares nothing with this one but the codec
// and the broadcast handler. It draws from rnd, which should be in the state of this
// core's if both are to behave alike. Timer events that are outstanding are outstanding
// for the clone too.
func (c *Core[ID, Addr]) Clone(rnd *rand.Rand) *Core[ID, Addr] {
	d := *c
	d.rt, d.rnd = nil, rnd
	d.ids.buf = nil
	d.self.leaving.acked = slices.Clone(c.self.leaving.acked)
	d.members.roster, d.members.journal = c.members.roster.clone(), nil
	d.members.tombstones = c.members.tombstones.clone()
	d.suspicions = c.suspicions.clone()
	d.detector.probe.helpers = slices.Clone(c.detector.probe.helpers)
	d.detector.relays.list = slices.Clone(c.detector.relays.list)
	d.gossip = gossiper[ID]{updates: c.gossip.updates.clone(), payloads: c.gossip.payloads.clone(), early: c.gossip.early, lastFit: c.gossip.lastFit}
	d.notices = c.notices.clone()
	d.join.contacts.list = slices.Clone(c.join.contacts.list)
	d.state.held = slices.Clone(c.state.held)
	d.join.introductions = slices.Clone(c.join.introductions)
	d.join.requests, d.join.pagesSent = c.join.requests.clone(), c.join.pagesSent.clone()
	d.sync = c.sync.clone()
	d.in, d.out, d.scratch = Packet[ID]{}, Packet[ID]{}, scratch[ID]{}
	return &d
}

func (n *notices[ID, Addr]) clone() notices[ID, Addr] {
	return notices[ID, Addr]{
		recentlyDead: slices.Clone(n.recentlyDead),
		leaves:       slices.Clone(n.leaves),
		alerts:       slices.Clone(n.alerts),
		bridge:       n.bridge,
		sent:         n.sent.clone(),
	}
}

func (s *suspicions[ID, Addr]) clone() suspicions[ID, Addr] {
	d := *s
	d.pages = make([]*[suspicionPage]suspicion[ID, Addr], len(s.pages))
	for i, page := range s.pages {
		copied := *page
		d.pages[i] = &copied
	}
	d.free = slices.Clone(s.free)
	return d
}

func (q *payloads) clone() payloads {
	d := payloads{credit: q.credit, items: slices.Clone(q.items)}
	for i := range d.items {
		d.items[i].data = slices.Clone(d.items[i].data)
	}
	return d
}

func (s *syncer[ID, Addr]) clone() syncer[ID, Addr] {
	d := *s
	d.exchange = s.exchange.clone()
	d.incoming = slices.Clone(s.incoming)
	for i := range d.incoming {
		d.incoming[i] = d.incoming[i].clone()
	}
	d.recordsSent = s.recordsSent.clone()
	d.corrections, d.received, d.body, d.sketch, d.symbols, d.peeler = nil, syncBody{}, nil, sketch.Sketch{}, nil, sketch.Peeler{}
	d.lacked = nil
	return d
}

func (e *exchange[ID]) clone() exchange[ID] {
	d := *e
	d.cells, d.diff = slices.Clone(e.cells), slices.Clone(e.diff)
	return d
}
