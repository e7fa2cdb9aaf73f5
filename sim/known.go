package sim

import (
	"slices"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// NewKnown returns a running cluster in which all nodes know each other from the start.
// They have no seeds, and nothing to gossip. This is the fast way to a large cluster.
// [World.Watch] is off.
func NewKnown(seed uint64, p Profile, count int) *World {
	w := New(seed, p)
	w.Watch = false
	for range count {
		w.Add().Seeds = nil
	}
	known := w.allRecords()
	for _, n := range w.nodes {
		n.Start(Boot{Known: known})
	}
	return w
}

// NewReached returns a cluster as [NewKnown] does, in which each node has also had an
// answer from all others.
func NewReached(seed uint64, p Profile, count int) *World {
	w := NewKnown(seed, p, count)
	for _, n := range w.nodes {
		for _, m := range w.nodes {
			if m != n {
				n.markReached(&swim.Header[ID]{Src: m.core.Self().ID})
			}
		}
	}
	w.Run(2 * time.Second)
	return w
}

// allRecords returns an alive record for the latest identity of each node.
func (w *World) allRecords() []swim.Update[ID] {
	all := make([]swim.Update[ID], len(w.nodes))
	for i, n := range w.nodes {
		all[i].ID = ID{Node: n.number, Life: max(1, n.latestLife())}
	}
	return all
}

// ReachOnFirstSend makes each node count as reached by all others, as in a cluster that
// has run for a while. Members treat an address that never answered with care: its pings
// are acked without updates, and relays do not probe for it (rule 9.2). Without this call
// it takes one period for each member until every pair has exchanged a probe.
//
// The sender is marked as reached at the receiver just before its first packet arrives
// there. Most pairs never exchange a packet, so this is cheaper than marking all.
func (w *World) ReachOnFirstSend() {
	reached := make([][]uint64, len(w.nodes))
	for i := range reached {
		reached[i] = make([]uint64, (len(w.nodes)+63)/64)
	}
	w.OnPacket(func(n *Node, p *swim.Packet[ID], wrote bool) {
		to := p.Header.Dst.Node
		if !wrote || max(to, n.number) >= uint32(len(reached)) {
			return // added later
		}
		if word, bit := &reached[n.number][to/64], uint64(1)<<(to%64); *word&bit == 0 {
			*word |= bit
			w.nodes[to].reachIfActive(&p.Header)
		}
	})
}

// reachIfActive calls markReached if both nodes are active members for each other.
func (n *Node) reachIfActive(from *swim.Header[ID]) {
	if !n.takesPart() || from.SrcState != swim.Alive {
		return
	}
	if was, known := n.core.Member(from.Src.Node); known && was.ID == from.Src && was.Active() {
		n.markReached(from)
	}
}

// markReached makes the sender of a packet count as reached. The node announces itself to
// the sender and gets an empty feed. No time passes.
func (n *Node) markReached(from *swim.Header[ID]) {
	if !n.running {
		return
	}
	w := n.world
	current := w.current
	w.current = nil // hides the packet from the checks
	p := swim.Packet[ID]{Header: swim.Header[ID]{Src: from.Src, SrcIncarnation: from.SrcIncarnation, SrcState: from.SrcState,
		SrcMetadata: from.SrcMetadata, Dst: n.core.Self().ID, Message: swim.MessageFeed}}
	packet, err := w.profile.Wire.plainCodec().Append(nil, n.core.Config().MaxPacket, &p)
	if err == nil {
		err = n.core.Announce(from.Src, (*nullRuntime)(n))
	}
	if err == nil {
		err = n.core.HandleData(packet, (*nullRuntime)(n))
	}
	if err != nil {
		panic(err)
	}
	n.core.HandleDial(from.Src, swim.DialAccepted, (*nullRuntime)(n))
	w.current = current
}

// nullRuntime is the Runtime of a node whose effects are dropped.
type nullRuntime Node

// Now implements [swim.Runtime].
func (s *nullRuntime) Now() swim.Instant { return s.clock.at(s.world.now) }

// SendTo implements [swim.Runtime].
func (s *nullRuntime) SendTo(ID, []byte) {}

// SubmitAfter implements [swim.Runtime].
func (s *nullRuntime) SubmitAfter(swim.Timer[ID], time.Duration) {}

// Dial implements [swim.Runtime].
func (s *nullRuntime) Dial(ID) {}

// Notify implements [swim.Runtime].
func (s *nullRuntime) Notify(swim.Notification[ID]) {}

// AllSee reports whether each running node knows this number of active members.
func (w *World) AllSee(others int) bool {
	return !slices.ContainsFunc(w.nodes, func(n *Node) bool { return n.running && n.core.NumActive() != others })
}
