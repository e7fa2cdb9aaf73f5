// Package mem is a network in memory, with datagrams and streams, and with configurable loss and
// latency. It works with testing/synctest, so whole clusters can run in fake time.
//
// As in a real network, datagrams may get lost or arrive in another order, and streams behave like
// TCP. Package selkietest runs whole programs on the same kind of network, with more faults.
package mem

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie/internal/simnet"
)

// MaxPayload is the largest payload of a datagram, as with UDP over IPv4.
const MaxPayload = 65507

// DefaultQueue is the default of Network.Queue.
const DefaultQueue = 1024

// maxStreams is how many streams can wait to be accepted at an address.
const maxStreams = 64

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
	// CutStream reports whether the streams that one address dials to another are cut. Dial then
	// waits, and open streams carry nothing in either direction. Like TCP, both try again after ever
	// longer pauses. It is called for each attempt, and otherwise as Lost is. If nil, none is cut.
	CutStream func(from, to netip.AddrPort) bool
	// Latency is the time until a datagram or the bytes of a stream arrive. Dial takes twice as long.
	Latency time.Duration
	// Queue is how many datagrams can wait at a new address. Others are dropped. If zero,
	// DefaultQueue.
	Queue int

	engine *simnet.Network
	given  atomic.Uint32 // This many ports have been chosen.
}

// NewNetwork returns a network without addresses.
func NewNetwork() *Network {
	n := new(Network)
	n.engine = simnet.New(0, simnet.Conditions{Rules: rules{n}})
	return n
}

// rules show the fields of a network to its engine, whose mutex guards them.
type rules struct{ *Network }

func (r rules) LosesDatagram(from, to netip.AddrPort) bool { return r.Lost != nil && r.Lost(from, to) }

func (r rules) CutsConnection(dialler, listener netip.AddrPort) bool {
	return r.CutStream != nil && r.CutStream(dialler, listener)
}

func (r rules) Delay() time.Duration { return r.Latency }

// Change calls f, which may set the fields of the network.
func (n *Network) Change(f func(n *Network)) {
	n.engine.Change(func(*simnet.Conditions) { f(n) })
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
func (n *Network) Stats() Stats { return Stats(n.engine.Fates()) }

// Listen returns a new address of the network. Port 0 means any free one. The error wraps [ErrInUse]
// or [ErrAddress].
func (n *Network) Listen(at netip.AddrPort) (*Conn, error) {
	if !at.IsValid() || at.Addr().IsUnspecified() {
		return nil, fmt.Errorf("%w: %v", ErrAddress, at)
	}
	if at.Port() == 0 {
		return n.listenOnFreePort(at.Addr())
	}
	var queue int
	n.Change(func(n *Network) { queue = cmp.Or(n.Queue, DefaultQueue) })
	socket, ok := n.engine.Host(at).TryListen(queue, maxStreams)
	if !ok {
		return nil, fmt.Errorf("%w: %v", ErrInUse, at)
	}
	return &Conn{socket}, nil
}

func (n *Network) listenOnFreePort(ip netip.Addr) (*Conn, error) {
	const ports = 1<<16 - firstPort
	for range ports {
		port := firstPort + (n.given.Add(1)-1)%ports
		if c, err := n.Listen(netip.AddrPortFrom(ip, uint16(port))); err == nil {
			return c, nil
		}
	}
	return nil, fmt.Errorf("%w: no free port at %v", ErrAddress, ip)
}

// A Conn is one address of a [Network]. Its methods may be called concurrently.
type Conn struct{ socket *simnet.Socket }

// ReadFrom waits for the next datagram, copies it into b, and returns its source. A datagram that is
// longer than b is truncated. The only error is [net.ErrClosed], after [Conn.Close].
func (c *Conn) ReadFrom(b []byte) (n int, from netip.AddrPort, err error) {
	return c.socket.ReadFrom(b)
}

// WriteTo sends a payload of at most [MaxPayload] bytes. It never blocks, and a lost datagram is no
// error.
func (c *Conn) WriteTo(b []byte, to netip.AddrPort) error {
	if len(b) > MaxPayload {
		return fmt.Errorf("%w: %d bytes", ErrTooBig, len(b))
	}
	return c.socket.WriteTo(b, to)
}

// Dial opens a stream to an address. The stream stays open when the Conn is closed.
//
// If the address does not exist, the error wraps [syscall.ECONNREFUSED]. While too many streams wait
// there, Dial waits too. The addresses of both sides are those of the two Conns, of type
// [*net.TCPAddr].
func (c *Conn) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	return asStream(c.socket.Dial(ctx, to))
}

// Accept waits for the next stream to this address. The only error is [net.ErrClosed], after
// [Conn.Close].
func (c *Conn) Accept() (net.Conn, error) { return asStream(c.socket.Accept()) }

// A stream has only the methods of a [net.Conn], so a node does not take it for a socket.
type stream struct{ net.Conn }

func asStream(conn net.Conn, err error) (net.Conn, error) {
	if err != nil {
		return nil, err
	}
	return stream{conn}, nil
}

// Addr returns the address as a *net.TCPAddr. It makes the Conn a [net.Listener], on which a test can run a server.
func (c *Conn) Addr() net.Addr { return net.TCPAddrFromAddrPort(c.LocalAddr()) }

// LocalAddr returns the address.
func (c *Conn) LocalAddr() netip.AddrPort { return c.socket.LocalAddr() }

// Close frees the address. Waiting datagrams are lost, and streams that were not accepted are closed.
// A waiting ReadFrom or Accept returns. Closing again does nothing.
func (c *Conn) Close() error { return c.socket.Close() }
