package sim

import (
	"slices"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// A relayedProbe is a probe that a process carries out for another one.
type relayedProbe struct {
	asker, target ID
	number        uint32
	// Both are times of the process's clock. Until pending, a repeated request is a
	// duplicate. After until, no answer can be forwarded any more.
	pending, until swim.Instant
	settled        bool             // the target has answered
	pings          int              // number of pings sent
	nacks          int              // number of nacks sent
	nacked         swim.Instant     // when the last one was sent
	inc            swim.Incarnation // incarnation of the target at the start
	accepted       bool             // the target's machine has accepted a connection
	evictable      bool             // the table was full, so it may have been dropped
	nackAt         swim.Instant     // when the requester expects the next nack; 0 for never
}

// relays reports whether the input is the timer of relayed probes.
func (in *input) relays() bool { return in.kind == inputTimer && in.timer == swim.TimerNack }

// relayPings is the number of pings for one request. The first is sent at once.
const relayPings = 3

// relayNacks is the number of nacks for one request, if the target stays silent.
const relayNacks = 2

// checkRelay checks the packets of a relay (S12). It pings only members that it knows:
// three times if the requester wants a nack, else once. It forwards one ack for each
// request. It sends a nack at the time that the requester asked for, and once more, or at
// once if it holds the target down, or knows the refutation of a notice (rule 4.17).
func (o *oracle) checkRelay(n *Node, h *swim.Header[ID]) {
	in, s := &o.in, &n.seen
	asked := &in.header
	in.relayPackets++
	about := h.About
	switch h.Message {
	case swim.MessageIndirectPing:
		if in.relays() {
			o.checkPingAgain(n, h)
			return
		}
		known, any := n.core.Member(h.Dst.Node)
		if o.honest && (!in.read || in.relayPackets > 1 || asked.Message != swim.MessagePingReq || asked.Src != about || asked.About != h.Dst ||
			asked.Number != h.Number || !any || known.ID != h.Dst) {
			o.broken("S12", n, h.Dst.Node, "%v to %v, which it does not know, or without a request", h, h.Dst)
		}
		now := s.now
		s.forgetRelays(now)
		next := relayedProbe{asker: about, target: h.Dst, number: h.Number, pending: now.Add(s.cfg.Period), until: now.Add(2 * s.cfg.Period), pings: 1, inc: known.Incarnation}
		if wait := time.Duration(asked.NackAfter) * time.Millisecond; wait > 0 {
			next.nackAt = now.Add(min(wait, 52*s.cfg.Period)) // the requester's value is limited to 65 periods
			next.until = max(next.until, now.Add(2*wait))
		}
		same := func(r relayedProbe) bool { return r.asker == about && r.target == h.Dst && r.number == h.Number }
		twice := slices.ContainsFunc(s.relays, func(r relayedProbe) bool { return same(r) && now < r.pending && !r.settled && !r.evictable })
		if o.honest && twice {
			o.broken("S12", n, h.Dst.Node, "%v to %v, for a duplicate request", h, h.Dst)
		}
		if len(s.relays) >= s.cfg.MaxRelays {
			for i := range s.relays {
				s.relays[i].evictable = true
			}
		}
		s.relays = append(slices.DeleteFunc(s.relays, same), next) // an earlier one has ended
	case swim.MessageForwardedAck:
		at := slices.IndexFunc(s.relays, func(r relayedProbe) bool {
			return r.asker == h.Dst && r.target == about && r.number == h.Number
		})
		if o.honest && (!in.read || in.relayPackets > 1 || asked.Message != swim.MessageIndirectAck || asked.Src != about || asked.About != h.Dst ||
			asked.Number != h.Number || at < 0) {
			o.broken("S12", n, h.Dst.Node, "%v to %v, without a request", h, h.Dst)
		}
		if at >= 0 {
			s.relays = slices.Delete(s.relays, at, at+1)
		}
	case swim.MessageNack:
		at := slices.IndexFunc(s.relays, func(r relayedProbe) bool {
			return r.asker == h.Dst && r.target == about && r.number == h.Number && r.nackAt > 0
		})
		switch {
		case !o.honest:
		case in.kind == inputPacket && in.relayPackets == 1 && asked.Message == swim.MessagePingReq && asked.Src == h.Dst && asked.About == about && asked.Number == h.Number:
			known, _ := n.core.Member(about.Node)
			isRefuted := asked.NackAfter == 0 && known.State == swim.Alive && known.Incarnation > 0
			if known.ID != about || known.State != swim.Down && !isRefuted {
				o.broken("S12", n, h.Dst.Node, "%v to %v at once, about %v", h, h.Dst, known)
			}
			return // a pending nack is still due
		case in.kind != inputTimer || in.timer != swim.TimerNack || at < 0:
			o.broken("S12", n, h.Dst.Node, "%v to %v, without a request or too often", h, h.Dst)
		case s.now < s.relays[at].nackAt:
			o.broken("S12", n, h.Dst.Node, "%v to %v, %v too early", h, h.Dst, s.relays[at].nackAt.Sub(s.now))
		}
		if at >= 0 {
			r := &s.relays[at]
			r.nacked = s.now
			if r.nacks++; r.nacks == relayNacks || s.cfg.LongestPause == swim.Off {
				r.nackAt = 0
			}
		}
	}
}

// checkPingAgain checks that a relay repeats a ping only while the request waits for an
// answer (S12).
func (o *oracle) checkPingAgain(n *Node, h *swim.Header[ID]) {
	for i := range n.seen.relays {
		r := &n.seen.relays[i]
		if r.asker == h.About && r.target == h.Dst && r.number == h.Number && r.nackAt > 0 && !r.settled && r.pings < relayPings {
			r.pings++
			return
		}
	}
	if o.honest {
		o.broken("S12", n, h.Dst.Node, "%v to %v again, but the request is finished", h, h.Dst)
	}
}

// checkPingToAsker checks a ping of a relay to a requester. A relay that gets no answers
// sends it to test its own network (S12).
func (o *oracle) checkPingToAsker(n *Node, h *swim.Header[ID]) {
	asks := func(r relayedProbe) bool { return r.asker == h.Dst && r.nackAt > 0 && r.pings > 1 }
	if o.honest && !slices.ContainsFunc(n.seen.relays, asks) {
		o.broken("S12", n, h.Dst.Node, "%v to %v, which did not request a probe", h, h.Dst)
	}
}

// noteRelayAck records that the target of a relayed probe has answered, and that the relay has
// accepted the packet.
func (s *observed) noteRelayAck(h *swim.Header[ID]) {
	for i := range s.relays {
		if r := &s.relays[i]; r.asker == h.About && r.target == h.Src && r.number == h.Number {
			r.settled = true
		}
	}
}

// forgetRelays removes the probes whose answers can no longer be forwarded.
func (s *observed) forgetRelays(now swim.Instant) {
	s.relays = slices.DeleteFunc(s.relays, func(r relayedProbe) bool { return r.until < now })
}
