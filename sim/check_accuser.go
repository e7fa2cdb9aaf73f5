package sim

import (
	"slices"

	"github.com/selkie-go/selkie/swim"
)

// mayAccuse returns the reason why a node may accuse a member during this input. It is
// empty if the node may not (S5). A node may not accuse a member whose machine has
// accepted a connection since the first ping (S34).
func (o *oracle) mayAccuse(n *Node, id ID, inc swim.Incarnation) string {
	s, in := &n.seen, &o.in
	switch {
	case in.kind == inputTimer && in.timer == swim.TimerProbe:
		for _, p := range []*probeState{&s.judged, &s.probe} { // the current one, if no other has begun
			if p.target == id && p.inc == inc && !p.acked {
				return "its probe failed"
			}
		}
		if s.introductions[introduction{id, inc}] && !n.core.Reached(id) {
			return "its introduction was not answered"
		}
	case in.relays():
		accepted := false
		for i := range s.relays {
			r := &s.relays[i]
			if r.target != id || r.inc != inc || r.pings != relayPings || r.settled || r.nacked != s.now {
				continue
			}
			if accepted = r.accepted; !accepted {
				return "a relayed probe failed"
			}
		}
		if accepted {
			o.checkAccepted(n, id, true)
			return "a relayed probe failed"
		}
	case in.kind == inputPacket && in.header.Message == swim.MessageNack:
		if p := &s.probe; p.target == id && p.inc == inc && !p.acked && len(p.helpers) > 0 && len(p.accusers) == len(p.helpers) {
			o.checkAccepted(n, id, p.accepted)
			return "all relays accuse it"
		}
	case in.kind == inputDial && in.dial != swim.DialAccepted && in.dialed == id:
		return "its machine refuses connections"
	}
	return ""
}

// checkAccepted checks that a process which is only blocked is not accused (S34).
func (o *oracle) checkAccepted(n *Node, id ID, accepted bool) {
	if accepted {
		o.broken("S34", n, id.Node, "%v accuses %v, whose machine accepts connections", n.seen.id, id)
	}
}

// accepted records that the machine of a member has accepted a connection.
func (s *observed) accepted(id ID) {
	if s.probe.target == id {
		s.probe.accepted = true
	}
	for i := range s.relays {
		if r := &s.relays[i]; r.target == id {
			r.accepted = true
		}
	}
}

// heardNack records that a relay accuses the target of the current probe too.
func (o *oracle) heardNack(n *Node, p *swim.Packet[ID]) {
	h, probe := &p.Header, &n.seen.probe
	if h.Number != probe.number || h.About != probe.target || slices.Contains(probe.accusers, h.Src) || len(p.Updates) == 0 {
		return
	}
	u := &p.Updates[0]
	if u.ID == h.About && u.Incarnation == probe.inc && (u.State == swim.Suspect || u.State == swim.Down) {
		probe.accusers = append(probe.accusers, h.Src)
	}
}

// An introduction names the member that was asked, and its incarnation at that time. Several to
// one member can be open at once.
type introduction struct {
	to  ID
	inc swim.Incarnation
}

// noteIntroduction records that a node asks a member whether it is there, because the
// member has never answered it.
func (o *oracle) noteIntroduction(n *Node, h *swim.Header[ID]) {
	if known, ok := n.core.Member(h.Dst.Node); ok && known.ID == h.Dst && !n.core.Reached(h.Dst) {
		if n.seen.introductions == nil {
			n.seen.introductions = make(map[introduction]bool)
		}
		n.seen.introductions[introduction{h.Dst, known.Incarnation}] = true
	}
}
