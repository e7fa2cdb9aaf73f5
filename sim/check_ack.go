package sim

import "github.com/selkie-go/selkie/swim"

// A probeState is the state of the latest probe of a process.
type probeState struct {
	target  ID
	inc     swim.Incarnation // incarnation of the target at the start
	number  uint32
	on      bool
	reached bool // the target has received a ping of this probe
	acked   bool // the prober has received an ack

	accepted bool // the target's machine has accepted a connection
	helpers  []ID // relays that were asked
	accusers []ID // relays that accuse the target too
}

// pinged records the start of a probe. The pings of a leaving member are not probes.
func (o *oracle) pinged(n *Node, h *swim.Header[ID]) {
	if h.SrcState == swim.Left {
		return
	}
	o.activity.probes++
	s := &n.seen
	s.judged = s.probe
	known, _ := n.core.Member(h.Dst.Node)
	s.probe = probeState{target: h.Dst, inc: known.Incarnation, number: h.Number, on: true}
}

// checkAcking checks that a node acks only the ping that it is handling (S11).
func (o *oracle) checkAcking(n *Node, h *swim.Header[ID]) {
	asker, asked := h.Dst, &o.in.header
	request := swim.MessagePing
	if h.Message == swim.MessageIndirectAck {
		asker, request = h.About, swim.MessageIndirectPing
	}
	if !o.in.read || asked.Message != request || asked.Number != h.Number || asked.Src != h.Dst || asked.Dst != h.Src ||
		request == swim.MessageIndirectPing && asked.About != asker {
		if o.honest {
			o.broken("S11", n, asker.Node, "%v to %v acks a ping that was not sent", h, h.Dst)
		}
		return
	}
	if asker.Node >= uint32(len(o.w.nodes)) {
		return
	}
	to := o.w.nodes[asker.Node]
	to.seen.reached(asker, h)
	if to.duplicate != nil {
		to.duplicate.seen.reached(asker, h)
	}
}

// reached records that the target of a probe has received it.
func (s *observed) reached(prober ID, ack *swim.Header[ID]) {
	if p := &s.probe; s.id == prober && p.target == ack.Src && p.number == ack.Number {
		p.reached = true
	}
}

// heardAck records whether a packet acks the current probe.
func (o *oracle) heardAck(n *Node, h *swim.Header[ID]) {
	p := &n.seen.probe
	target := h.Src
	if h.Message == swim.MessageForwardedAck {
		target = h.About
	}
	o.in.acks = p.on && h.Number == p.number && target == p.target
	o.in.staleAck = !o.in.acks
}

// checkAcked checks that the target of an acked probe has received the ping (S11). It
// does not apply to an identity that several processes had: each counts its probes from
// the start, so an old ack can match.
func (o *oracle) checkAcked(n *Node) {
	s, h := &n.seen, &o.in.header
	p := &s.probe
	if !p.reached && o.honest && !s.life.shared() {
		o.broken("S11", n, p.target.Node, "%v from %v was accepted, but %v never received that ping", h, h.Src, p.target)
	}
	if !p.acked && h.Message == swim.MessageForwardedAck {
		o.coverage.hit(coverIndirectAck)
	}
	p.acked = true
}
