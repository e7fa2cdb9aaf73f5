package tcp

import (
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie/transport/stream"
)

// A conn is a connection of either use.
type conn struct {
	net.Conn // the socket, or TLS over it; set by the handshake

	socket   net.Conn
	gatherer *gatherer      // The gatherer is nil without a handshake of our own.
	remote   netip.AddrPort // without a port if it has called us
	pass     atomic.Pointer[pass]
	closed   chan struct{}
	close    func()

	isRenewal bool // it was dialled to replace a connection that has an older certificate of ours
}

func (c *conn) isDialled() bool { return c.remote.Port() != 0 }

// bounded is a socket of package stream. It counts as a stranger until it is trusted.
type bounded interface{ Trust(size int64) bool }

// system returns the socket of the system, or nil.
func (c *conn) system() *net.TCPConn {
	socket := c.socket
	if limited, ok := socket.(*stream.Conn); ok {
		socket = limited.Conn
	}
	tcp, _ := socket.(*net.TCPConn)
	return tcp
}

// KeepAlive has the system test the connection whenever it was idle for a time.
func (c *conn) KeepAlive(idle time.Duration) {
	if tcp := c.system(); tcp != nil {
		_ = tcp.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true, Idle: idle, Interval: idle / 5, Count: 3}) // it works without
	}
}

// hostOf returns the address of a caller without its port. It is invalid on a network with other
// addresses.
func hostOf(socket net.Conn) netip.AddrPort {
	at, _ := netip.ParseAddrPort(socket.RemoteAddr().String())
	return netip.AddrPortFrom(at.Addr().Unmap(), 0)
}

// A registry has all open connections.
type registry struct {
	mu       sync.Mutex
	conns    map[*conn]struct{}
	isClosed bool
}

// add returns the connection of a socket. After close it is closed at once.
func (r *registry) add(socket net.Conn, remote netip.AddrPort) *conn {
	c := &conn{Conn: socket, socket: socket, remote: remote, closed: make(chan struct{})}
	c.close = sync.OnceFunc(func() {
		socket.Close() // without the alert of TLS, which may block: both uses mark their end themselves
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.conns, c)
		close(c.closed)
	})
	r.mu.Lock()
	if r.conns == nil {
		r.conns = make(map[*conn]struct{})
	}
	r.conns[c] = struct{}{}
	isClosed := r.isClosed
	if r.mu.Unlock(); isClosed {
		c.close()
	}
	return c
}

func (r *registry) all() []*conn {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.AppendSeq(make([]*conn, 0, len(r.conns)), maps.Keys(r.conns))
}

func (r *registry) close() {
	r.mu.Lock()
	r.isClosed = true
	r.mu.Unlock()
	for _, c := range r.all() {
		c.close()
	}
}
