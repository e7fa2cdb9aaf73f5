package sim

import "github.com/selkie-go/selkie/swim"

// sampling counts inputs, so that expensive checks run only for some of them.
type sampling struct {
	hashes, packets uint64
	parsed          swim.Packet[ID]
	buf             []byte
}

// hashEvery is how many malformed or misaddressed packets there are for each one that is
// checked with a hash.
const hashEvery = 32

// sampleHash takes the hash of a core before it handles a packet.
func (o *oracle) sampleHash(n *Node) {
	if o.samples.hashes++; o.samples.hashes%hashEvery == 1 {
		o.in.hash, o.in.hashed = n.core.Hash(), true
	}
}

// checkIgnored checks that a malformed packet (S22) or a packet for another identity
// (S10) does not notify the owner and does not change the members.
func (o *oracle) checkIgnored(n *Node, err error) {
	in := &o.in
	invariant := "S10"
	if in.refused {
		invariant = "S22"
	}
	most := 1
	if in.refused {
		most = 0
	}
	switch {
	case !isIgnored(err) || in.notifications > 0 || in.packets > most:
		o.broken(invariant, n, in.header.Src.Node, "ignored %v to %v, but sent %d notifications and %d packets, and returned %v", &in.header, in.header.Dst, in.notifications, in.packets, err)
	case in.hashed && in.packets == 0 && n.core.Hash() != in.hash:
		o.broken(invariant, n, in.header.Src.Node, "ignored %v to %v, but its state changed", &in.header, in.header.Dst)
	}
}

// isIgnored reports whether an error says that the updates of a packet were ignored.
func isIgnored(err error) bool { return err != nil && !isAccepted(err) }

// checkCorrected checks the answer to a packet for an earlier identity of the receiver.
// It is an empty gossip that may contain the receiver's record of the sender (rule 6.5).
// No other misaddressed packet has an answer.
func (o *oracle) checkCorrected(n *Node, p *swim.Packet[ID]) {
	asked, h := &o.in.header, &p.Header
	ok := h.Message == swim.MessageGossip && h.Dst == asked.Src && asked.Dst.Node == n.seen.id.Node &&
		asked.Dst.Life < n.seen.id.Life && !answers(asked.Message) && len(p.Payloads) == 0
	for i := range p.Updates {
		ok = ok && (!p.Updates[i].Sent || p.Updates[i].ID.Node == h.Dst.Node)
	}
	if !ok {
		o.broken("S10", n, h.Dst.Node, "%v to %v was answered with %v to %v", asked, asked.Dst, p, h.Dst)
	}
	o.coverage.hit(coverCorrected)
}

// Receive delivers bytes to the node as if they came from the network, and returns the
// error of the core. If the bytes are a valid packet, the members may now hold records
// that are not true. Promises that need honest members are then no longer checked.
func (n *Node) Receive(data []byte) error {
	if !n.running {
		return nil
	}
	w := n.world
	var p swim.Packet[ID]
	if w.codec.Codec.Parse(data, &p) == nil {
		w.oracle.distrust("bytes from outside that are a packet")
	}
	if !w.Watch {
		return n.handle(data, 0)
	}
	// The core refuses this version, but reads its clock. The time is part of its hash.
	n.Do(func(c *Core, rt swim.Runtime[ID]) error { return c.SetMetadata(0, rt) })
	before, packets := n.core.Hash(), n.Traffic.Packets
	err := n.handle(data, 0)
	if n.running && n.Traffic.Packets == packets {
		w.oracle.checkRefused(n, before, err)
	}
	w.oracle.coverage.hit(coverGarbage)
	return err
}

// checkRefused checks that a refused packet does not change the core (S21).
func (o *oracle) checkRefused(n *Node, before uint64, err error) {
	rejoined := err == swim.DropStaleUndead && o.in.notifications == 1 // the core notes that, to notify once
	if isRefused(err) && !rejoined && n.core.Hash() != before {
		o.broken("S21", n, n.number, "refused bytes (%v), but its state changed", err)
	}
}

// isRefused reports whether an error says that a packet was refused as a whole.
func isRefused(err error) bool {
	switch err {
	case swim.DropMalformed, swim.DropTooBig, swim.DropEcho, swim.DropMisaddressed, swim.DropSelfRelay, swim.DropUnasked, swim.DropStaleUndead:
		return true
	}
	return false
}
