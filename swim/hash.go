package swim

import (
	"fmt"
	"hash/fnv"
	"slices"

	"github.com/selkie-go/selkie/internal/sketch"
)

// A hasher hashes a state, with the same result in every process.
type hasher[ID any] struct {
	sum   interface{ Write([]byte) (int, error) }
	codec Codec[ID]
	buf   []byte
}

func (h *hasher[ID]) number(values ...uint64) {
	for _, v := range values {
		for range 8 {
			h.buf = append(h.buf, byte(v))
			v >>= 8
		}
	}
	h.flush()
}

func (h *hasher[ID]) id(id ID) {
	h.buf = h.codec.AppendID(h.buf, id)
	h.flush()
}

func (h *hasher[ID]) bytes(b []byte) {
	h.number(uint64(len(b)))
	_, _ = h.sum.Write(b)
}

func (h *hasher[ID]) flush() {
	_, _ = h.sum.Write(h.buf)
	h.buf = h.buf[:0]
}

func (h *hasher[ID]) bools(flags ...bool) {
	for _, f := range flags {
		if f {
			h.number(1)
		} else {
			h.number(0)
		}
	}
}

// Hash returns a hash of everything that decides what this core does next, except its
// randomness and counters. It is equal for cores in the same state, in any process. It
// looks at everything, so use it for tests and simulation.
func (c *Core[ID, Addr]) Hash() uint64 {
	sum := fnv.New64a()
	h := &hasher[ID]{sum: sum, codec: c.codec}
	fmt.Fprint(sum, c.cfg)
	h.number(uint64(c.now), uint64(c.timers.checked), uint64(c.pending.refuted))
	c.self.writeHash(h)
	for _, t := range c.timers.tasks {
		h.number(uint64(t.token), uint64(t.since), uint64(t.due), uint64(t.at), uint64(t.spare.token), uint64(t.spare.at), uint64(t.lastToken))
		h.bools(t.armed, t.outstanding)
	}
	c.members.writeHash(h, &c.suspicions)
	c.detector.writeHash(h)
	c.gossip.writeHash(h)
	c.notices.writeHash(h, c.now)
	c.join.writeHash(h)
	c.sync.writeHash(h)
	for _, l := range []*addressLog[Addr]{&c.join.requests, &c.join.pagesSent, &c.notices.sent, &c.sync.recordsSent} {
		h.number(uint64(len(l.ring)), uint64(l.next))
		for _, at := range l.ring {
			e := l.entries[at]
			h.number(uint64(e.at), uint64(e.count), e.identity, uint64(e.page), uint64(e.from), uint64(e.to))
			h.bools(e.unanswered)
		}
	}
	return sum.Sum64()
}

func (s *self[ID, Addr]) writeHash(h *hasher[ID]) {
	h.id(s.id)
	h.id(s.first)
	h.id(s.predecessor)
	h.number(uint64(s.inc), s.meta, uint64(s.phase), uint64(s.pendingHeaders), uint64(s.claimed), uint64(s.refutedDown))
	r, l := &s.renewal, &s.leaving
	h.bools(r.wanted, r.heard, r.contested, r.demanded)
	if r.demanded {
		h.id(r.demander)
	}
	if r.heard {
		h.id(r.newest)
	}
	h.number(uint64(r.last), uint64(r.next), uint64(r.conflictUntil), uint64(r.takeovers), uint64(r.stride))
	h.number(uint64(l.until), uint64(l.first), uint64(len(l.acked)))
	for _, id := range l.acked {
		h.id(id)
	}
}

// hash hashes the members in the order of their turns, and the others as they lie.
func (m *members[ID, Addr]) writeHash(h *hasher[ID], suspicions *suspicions[ID, Addr]) {
	h.number(uint64(m.admission.since), uint64(m.admission.n))
	for _, o := range []*order{&m.active, &m.lost} {
		h.number(uint64(o.cursor), uint64(len(o.soon)))
		for _, slot := range o.slots {
			h.id(m.at(slot).id)
		}
		for _, slot := range o.soon {
			h.number(uint64(slot))
		}
	}
	h.number(uint64(suspicions.token))
	for slot, r := range m.each {
		times := m.times(slot)
		h.id(r.id)
		h.number(uint64(r.inc), r.meta, uint64(times.heard), uint64(times.until), uint64(r.state), uint64(r.flags))
		if r.suspicion == 0 {
			continue
		}
		s := suspicions.at(r.suspicion)
		h.bools(s.ownProbe, s.armed, s.dialled, s.noticeRepeated, s.judges.any)
		h.number(uint64(s.proof), uint64(s.proven))
		h.number(uint64(s.since), uint64(s.min), uint64(s.max), uint64(s.delay), uint64(s.needed), uint64(s.noticeSent), uint64(s.due), uint64(s.token), uint64(s.n), uint64(s.confirmations))
		for _, id := range s.by[:s.n] {
			h.id(id)
		}
	}
}

func (d *detector[ID]) writeHash(h *hasher[ID]) {
	h.number(uint64(d.pause.frozenUntil), uint64(d.pause.lastHeard), uint64(d.health.score), uint64(d.badNetwork))
	p := &d.probe
	h.bools(p.running, p.acked, p.indirect, p.nacks, p.portAccepted, d.neighbour.known, d.neighbour.wasLast)
	if d.neighbour.known {
		h.id(d.neighbour.id)
		h.id(d.neighbour.self)
	}
	h.number(uint64(p.number), uint64(p.inc), uint64(len(p.helpers)))
	if p.running {
		h.id(p.target)
	}
	for _, helper := range p.helpers {
		h.id(helper.id)
		h.bools(helper.acked, helper.nacked, helper.accuses)
	}
	for _, r := range d.relays.list {
		h.id(r.asker)
		h.id(r.target)
		h.number(uint64(r.number), uint64(r.until), uint64(r.nackAt))
		h.number(uint64(r.witness.since), uint64(r.inc), uint64(r.every), uint64(r.nextPing), uint64(r.pings))
		h.bools(r.nacked, r.accepted)
	}
}

func (g *gossiper[ID]) writeHash(h *hasher[ID]) {
	g.updates.each(func(slot uint32, p priority, sent int) {
		h.number(uint64(slot), uint64(p), uint64(sent))
	})
	h.number(uint64(g.payloads.credit), uint64(g.lastFit))
	for _, item := range g.payloads.items {
		h.bytes(item.data)
		h.bytes([]byte(item.key.Name))
		h.number(item.key.Version, uint64(item.sent), item.sentTo)
		h.bools(item.ours, item.reachedAll)
	}
	h.number(uint64(g.early.usedUntil))
	h.bools(g.early.next)
}

func (n *notices[ID, Addr]) writeHash(h *hasher[ID], now Instant) {
	for _, f := range slices.Concat(n.recentlyDead, n.leaves) {
		h.id(f.id)
		h.number(uint64(f.until), uint64(f.verdict))
		h.bools(f.refuted)
	}
	for _, id := range n.alerts {
		h.id(id)
	}
	h.number(uint64(n.bridge.until))
	if n.bridge.until > now {
		h.id(n.bridge.with)
	}
}

func (j *joiner[ID, Addr]) writeHash(h *hasher[ID]) {
	if r := &j.reader; r.page != 0 {
		h.id(r.from)
		h.number(uint64(r.page), uint64(r.requested), uint64(r.tries))
	}
	for _, i := range j.introductions {
		h.id(i.id)
		h.number(uint64(i.inc), uint64(i.at))
	}
	h.number(uint64(len(j.contacts.list)), uint64(j.contacts.next), uint64(j.contacts.left), uint64(j.contacts.wait))
	for _, s := range j.contacts.list {
		h.id(s.id)
		h.bools(s.seed)
	}
}

func (s *syncer[ID, Addr]) writeHash(h *hasher[ID]) {
	v := &s.digest
	h.number(v.sum, uint64(v.members), uint64(v.changed), v.self)
	h.number(uint64(s.number), uint64(s.answersLeft), uint64(s.fruitless), uint64(s.lastEqual), uint64(s.lastDigest), s.difference, s.tooLarge, s.hopeless, uint64(s.budget.since), uint64(s.budget.n))
	h.number(uint64(s.began), uint64(s.cellsSent))
	h.bools(s.open)
	if s.open {
		h.exchange(&s.exchange)
	}
	for i := range s.incoming {
		h.exchange(&s.incoming[i])
	}
}

func (h *hasher[ID]) exchange(e *exchange[ID]) {
	h.id(e.with)
	h.number(e.key[0], e.key[1], uint64(e.began))
	for _, cells := range [][]sketch.Cell{e.cells, e.diff} {
		h.number(uint64(len(cells)))
		for _, c := range cells {
			h.buf = c.Append(h.buf)
			h.flush()
		}
	}
}
