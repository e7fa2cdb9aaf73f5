package sim

import (
	"time"

	"github.com/selkie-go/selkie/swim"
)

// connections let the packets of a world wait for handshakes, as package tcp does with TLS.
type connections struct {
	world      *World
	handshake  time.Duration // how long one takes
	handshakes int           // how many have succeeded
	byPair     map[uint64]*connection
}

// A connection carries the packets between two processes in both directions.
type connection struct {
	epochs       uint32 // the sum of those of its processes
	isOpen       bool
	opened, used swim.Instant
	waiting      []waitingPacket
}

type waitingPacket struct {
	flight
	dst   ID
	since swim.Instant
}

// These are the times of package tcp. Unlike that, the simulator closes every idle connection.
const (
	handshakeTimeout = 10 * time.Second
	maxPacketAge     = time.Second
	idleTimeout      = time.Minute
)

// useConnections must precede the start of the first node.
func (w *World) useConnections(handshake time.Duration) {
	w.connections = &connections{world: w, handshake: handshake, byPair: map[uint64]*connection{}}
}

func unorderedPair(a, b *Node) uint64 { return min(pair(a, b), pair(b, a)) }

// between returns the connection between two nodes, or nil if there is none or it has ended.
func (s *connections) between(a, b *Node) *connection {
	c := s.byPair[unorderedPair(a, b)]
	if c == nil || c.epochs != a.epoch+b.epoch {
		return nil
	}
	if idle := s.world.now.Sub(c.used); idle >= idleTimeout || !c.isOpen && idle >= handshakeTimeout {
		return nil
	}
	return c
}

// attach tells the core of a node about its handshakes.
func (s *connections) attach(n *Node) {
	w := s.world
	n.core.UseConnections(func(with ID, within time.Duration) bool {
		if with.Node >= uint32(len(w.nodes)) {
			return false
		}
		c := s.between(n, w.nodes[with.Node])
		return c != nil && (!c.isOpen || w.now.Sub(c.opened) < within)
	})
}

// send sends a packet as soon as its connection is open.
func (s *connections) send(dst ID, f flight) {
	w := s.world
	if dst.Node >= uint32(len(w.nodes)) {
		return // a made-up member
	}
	from, to := f.from, w.nodes[dst.Node]
	c := s.between(from, to)
	if c != nil && c.isOpen {
		c.used = w.now
		w.send(dst, f)
		return
	}
	if c == nil {
		if said, _ := to.answerDial(); said != swim.DialAccepted || s.isCut(from, to) {
			f.to = to
			w.lose(f, "cut")
			return
		}
		c = &connection{epochs: from.epoch + to.epoch, used: w.now}
		s.byPair[unorderedPair(from, to)] = c
		w.After(s.handshake, func() { s.open(c, from, to) })
	}
	f.data = w.copyOf(f.data)
	c.waiting = append(c.waiting, waitingPacket{f, dst, w.now})
}

func (s *connections) isCut(a, b *Node) bool {
	return s.world.isCut(a.number, b.number) || s.world.isCut(b.number, a.number)
}

// open ends a handshake once both processes can take part in it, and sends the packets that are not
// too old.
func (s *connections) open(c *connection, from, to *Node) {
	w := s.world
	if s.between(from, to) != c {
		return
	}
	if !to.running || from.stopped+to.stopped > 0 || s.isCut(from, to) {
		w.After(maxPacketAge/4, func() { s.open(c, from, to) })
		return
	}
	s.handshakes++
	c.isOpen = true
	c.opened = w.now
	c.used = w.now
	for _, p := range c.waiting {
		if w.now.Sub(p.since) <= maxPacketAge {
			w.send(p.dst, p.flight)
		}
		w.release(p.data)
	}
	c.waiting = nil
}
