// Package mem is a network in memory, with datagrams and streams, and with configurable loss and
// latency. It works with testing/synctest, so whole clusters can run in fake time.
//
// As in a real network, datagrams may get lost or arrive in another order.
package mem

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// MaxPayload is the largest payload of a datagram, as with UDP over IPv4.
const MaxPayload = 65507

// DefaultQueue is the default of Network.Queue.
const DefaultQueue = 1024

// firstPort is the first port for addresses with port 0.
const firstPort = 49152

var (
	// ErrInUse: another Conn has the address.
	ErrInUse = errors.New("mem: address in use")
	// ErrAddress: the address is invalid, or has no free port.
	ErrAddress = errors.New("mem: address not available")
	// ErrTooBig: the payload is larger than MaxPayload.
	ErrTooBig = errors.New("mem: payload too big")
)

// A Network connects all its addresses. Set its fields before the first datagram or stream, and later
// only within [Network.Change]. The methods may be called concurrently.
type Network struct {
	// Lost reports whether a datagram gets lost. It is called once for each, never concurrently, and
	// must not call the network. If nil, none is lost.
	Lost func(from, to netip.AddrPort) bool
	// CutStream reports whether a new stream gets lost. Then Dial waits until its context ends. It is
	// called as Lost is. If nil, none is lost.
	CutStream func(from, to netip.AddrPort) bool
	// Latency is the time until a datagram arrives or a stream is open.
	Latency time.Duration
	// Queue is how many datagrams can wait at a new address. Others are dropped. If zero,
	// DefaultQueue.
	Queue int

	mu         sync.Mutex
	travellers []traveller // sorted by arrival
	conns      map[netip.AddrPort]*Conn
	given      int // number of chosen ports
	stats      Stats
}

// NewNetwork returns a network without addresses.
func NewNetwork() *Network {
	return &Network{conns: make(map[netip.AddrPort]*Conn)}
}

// Change calls f, which may set the fields of the network.
func (n *Network) Change(f func(n *Network)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f(n)
}

// Stats are counters of datagrams.
type Stats struct {
	Sent      uint64
	Delivered uint64 // arrived at an address
	Lost      uint64 // because of Network.Lost
	Dropped   uint64 // the queue was full
	Nowhere   uint64 // there was no such address
}

// Stats returns the counters.
func (n *Network) Stats() Stats {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.stats
}

// Listen returns a new address of the network. Port 0 means any free one. The error wraps [ErrInUse]
// or [ErrAddress].
func (n *Network) Listen(at netip.AddrPort) (*Conn, error) {
	if !at.IsValid() || at.Addr().IsUnspecified() {
		return nil, fmt.Errorf("%w: %v", ErrAddress, at)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	at = unmap(at)
	if at.Port() == 0 {
		var ok bool
		if at, ok = n.freePort(at.Addr()); !ok {
			return nil, fmt.Errorf("%w: no free port at %v", ErrAddress, at.Addr())
		}
	}
	if n.conns[at] != nil {
		return nil, fmt.Errorf("%w: %v", ErrInUse, at)
	}
	length := cmp.Or(n.Queue, DefaultQueue)
	c := &Conn{
		network: n,
		local:   at,
		queue:   make(chan datagram, length),
		streams: make(chan net.Conn, maxStreams),
		closed:  make(chan struct{}),
	}
	n.conns[at] = c
	return c, nil
}

// freePort returns an IP address with a free port.
func (n *Network) freePort(ip netip.Addr) (netip.AddrPort, bool) {
	const ports = 1<<16 - firstPort
	for range ports {
		at := netip.AddrPortFrom(ip, uint16(firstPort+n.given%ports))
		n.given++
		if n.conns[at] == nil {
			return at, true
		}
	}
	return netip.AddrPort{}, false
}

// unmap returns an IPv4 address in its 4-byte form, so that equal addresses are equal values.
func unmap(a netip.AddrPort) netip.AddrPort {
	return netip.AddrPortFrom(a.Addr().Unmap(), a.Port())
}

// A datagram is a payload with its source.
type datagram struct {
	from    netip.AddrPort
	payload []byte
}

// send drops, delays or delivers a datagram.
func (n *Network) send(d datagram, to netip.AddrPort) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.stats.Sent++
	switch {
	case n.Lost != nil && n.Lost(d.from, to):
		n.stats.Lost++
	case n.Latency > 0:
		n.delay(traveller{time.Now().Add(n.Latency), d, to})
	default:
		n.deliver(d, to)
	}
}

// A traveller is a datagram that has not arrived yet.
type traveller struct {
	due time.Time
	datagram
	to netip.AddrPort
}

// delay delivers a datagram when it is due. Timers with the same time run in any order, so each
// delivers the next datagram, and not its own. This keeps the order.
func (n *Network) delay(t traveller) {
	at := len(n.travellers)
	for at > 0 && n.travellers[at-1].due.After(t.due) {
		at--
	}
	n.travellers = slices.Insert(n.travellers, at, t)
	time.AfterFunc(time.Until(t.due), func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		next := n.travellers[0]
		n.travellers = slices.Delete(n.travellers, 0, 1)
		n.deliver(next.datagram, next.to)
	})
}

// deliver puts a datagram into the queue of its address.
func (n *Network) deliver(d datagram, to netip.AddrPort) {
	c := n.conns[to]
	if c == nil {
		n.stats.Nowhere++
		return
	}
	select {
	case c.queue <- d:
		n.stats.Delivered++
	default:
		n.stats.Dropped++
	}
}

// A Conn is one address of a [Network]. Its methods may be called concurrently.
type Conn struct {
	network *Network
	local   netip.AddrPort
	queue   chan datagram
	streams chan net.Conn // not accepted yet
	closed  chan struct{} // closed under the mutex of the network
}

// ReadFrom waits for the next datagram, copies it into b, and returns its source. A datagram that is
// longer than b is truncated. The only error is [net.ErrClosed], after [Conn.Close].
func (c *Conn) ReadFrom(b []byte) (n int, from netip.AddrPort, err error) {
	select {
	case <-c.closed:
		return 0, netip.AddrPort{}, net.ErrClosed
	default:
	}
	select {
	case d := <-c.queue:
		return copy(b, d.payload), d.from, nil
	case <-c.closed:
		return 0, netip.AddrPort{}, net.ErrClosed
	}
}

// WriteTo sends a payload of at most [MaxPayload] bytes. It never blocks, and a lost datagram is no
// error.
func (c *Conn) WriteTo(b []byte, to netip.AddrPort) error {
	select {
	case <-c.closed:
		return net.ErrClosed
	default:
	}
	if len(b) > MaxPayload {
		return fmt.Errorf("%w: %d bytes", ErrTooBig, len(b))
	}
	c.network.send(datagram{c.local, bytes.Clone(b)}, unmap(to))
	return nil
}

// Addr returns the address as a *net.TCPAddr. It makes the Conn a [net.Listener], on which a test can run a server.
func (c *Conn) Addr() net.Addr { return net.TCPAddrFromAddrPort(c.LocalAddr()) }

// LocalAddr returns the address.
func (c *Conn) LocalAddr() netip.AddrPort { return c.local }

// Close frees the address. Waiting datagrams are lost, and streams that were not accepted are closed.
// A waiting ReadFrom or Accept returns. Closing again does nothing.
func (c *Conn) Close() error {
	c.network.mu.Lock()
	defer c.network.mu.Unlock()
	if c.network.conns[c.local] == c {
		delete(c.network.conns, c.local)
		close(c.closed)
		c.closeStreams()
	}
	return nil
}
