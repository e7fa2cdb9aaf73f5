package sim

import (
	"slices"

	"github.com/selkie-go/selkie/swim"
)

// heldStreams are the streams of a process with [swim.Config.HoldStreams]. It treats them as
// package selkie does.
type heldStreams struct {
	on   bool
	self ID           // the identity to which they belong
	own  *streamEnd   // to the member of Core.Held
	all  []*streamEnd // own, and those that were taken
}

// maxTaken is how many streams of others a process holds.
const maxTaken = 8

// followHeld ends an input. It opens and ends streams as the core asks.
func (n *Node) followHeld() {
	s := &n.streams
	if self := n.core.Self(); self.ID != s.self || self.State != swim.Alive {
		for len(s.all) > 0 {
			n.announceEnd(s.all[0], self.ID == s.self && self.State == swim.Left)
		}
		s.self = self.ID
	}
	to, ok := n.core.Held()
	if s.own != nil && (!ok || s.own.with != to) {
		n.announceEnd(s.own, false)
	}
	if ok && s.own == nil {
		n.openStream(to)
	}
}

// openStream tries to open a stream to a member.
func (n *Node) openStream(to ID) {
	w, s := n.world, &n.streams
	own := &streamEnd{n: n, epoch: n.epoch, with: to}
	s.own, s.all = own, append(s.all, own)
	w.After(dialTime, func() {
		own.deliver(func() {
			if !own.open {
				own.breakOff()
				n.streamEnded(own, false)
			}
		})
	})
	if to.Node >= uint32(len(w.nodes)) {
		return // a made-up member
	}
	m := w.nodes[to.Node].receiver()
	theirs := &streamEnd{n: m, epoch: m.epoch, with: s.self, other: own}
	own.other = theirs
	if !m.running || m.kernel() == KernelClosed {
		theirs.closed = true
		theirs.breakOff()
		return
	}
	own.send(func() { m.takeStream(theirs) })
}

// takeStream answers a process that wants to hold a stream.
func (n *Node) takeStream(e *streamEnd) {
	s, caller, self := &n.streams, e.other, n.core.Self()
	taken := len(s.all)
	if s.own != nil {
		taken--
	}
	switch {
	case self.ID != caller.with || self.State != swim.Alive || n.clusterNumber() != caller.n.clusterNumber() || taken == maxTaken:
		e.breakOff()
	case !s.on:
		e.send(func() { caller.n.streamEnded(caller, false) })
	default:
		e.open = true
		s.all = append(s.all, e)
		e.send(func() {
			caller.open = true
			caller.n.handleStream(caller.with, swim.StreamOpened)
		})
	}
}

// announceEnd ends a stream, and says so on it first. A member that leaves sends its header with
// that.
func (n *Node) announceEnd(e *streamEnd, leaves bool) {
	n.closeStream(e)
	if e.other == nil {
		return
	}
	var header []byte
	if leaves {
		self := n.core.Self()
		header, _ = n.world.codec.Codec.Append(nil, n.core.Config().MaxPacket, &swim.Packet[ID]{Header: swim.Header[ID]{
			Src: self.ID, SrcIncarnation: self.Incarnation, SrcState: swim.Left, SrcMetadata: self.Metadata, Dst: e.with, Message: swim.MessageGossip}})
	}
	e.send(func() {
		m, w := e.other.n, n.world
		if header != nil {
			if w.Trace != nil {
				w.emit(Event{Node: m.number, Kind: EventOwner, Cause: w.step, Text: "hears on a stream that " + e.other.with.String() + " leaves"})
			}
			_ = m.handle(header, 0) // the core counts what it drops
		}
		m.streamEnded(e.other, false)
	})
}

// breakOff lets the other side find the stream broken.
func (e *streamEnd) breakOff() {
	if to := e.other; to != nil {
		e.send(func() { to.n.streamEnded(to, true) })
	}
}

// streamEnded tells the core that a stream has ended.
func (n *Node) streamEnded(e *streamEnd, broken bool) {
	if broken && e.open {
		n.world.oracle.coverage.hit(coverStreamBroken)
		n.world.reporter.noteBrokenStream(n, e.other.n, !e.other.open)
		n.seen.knowsOfAnEnd = true
		n.handleStream(e.with, swim.StreamBroken)
	}
	wasOwn := n.streams.own == e
	if n.closeStream(e); wasOwn {
		n.handleStream(e.with, swim.StreamEnded)
	}
}

func (n *Node) closeStream(e *streamEnd) {
	s := &n.streams
	e.closed, s.all = true, slices.DeleteFunc(s.all, func(held *streamEnd) bool { return held == e })
	if s.own == e {
		s.own = nil
	}
}

// handleStream passes an event of a stream to the core.
func (n *Node) handleStream(with ID, event swim.StreamEvent) {
	w := n.world
	if w.Trace != nil {
		w.emit(Event{Node: n.number, Kind: EventOwner, Cause: w.step, Text: "hears that its stream with " + with.String() + " has " + event.String()})
	}
	w.fold(uint64(with.Node)<<32|uint64(with.Life), 's'<<8|uint64(event))
	n.enter(input{kind: inputStream})
	n.core.HandleStream(with, event, (*effects)(n))
	n.exit(nil)
}

// breakStreams breaks the streams of a process that ends.
func (n *Node) breakStreams() {
	for _, e := range n.streams.all {
		e.closed = true
		e.breakOff()
	}
	n.streams = heldStreams{}
}
