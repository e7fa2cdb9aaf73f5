package stream

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"syscall"
	"time"
)

// A Conn is a connection with a deadline. Its methods may be called concurrently.
//
// The first deadline is [Limits.Handshake]. [Conn.Trust] and [Conn.Expect] extend it, according to the
// number of expected bytes. So a peer cannot hold a connection by sending a byte now and then. After
// the deadline, reading and writing fail with [os.ErrDeadlineExceeded].
type Conn struct {
	net.Conn
	limits Limits
	pass   *pass // nil if we dialled

	mu       sync.Mutex
	deadline time.Time // the last that we set

	close sync.Once
}

// newConn sets the first deadline.
func newConn(socket net.Conn, limits Limits, p *pass) (*Conn, error) {
	c := &Conn{Conn: socket, limits: limits, pass: p}
	return c, c.allow(0, false)
}

// Dial connects to an address before the context ends. It uses the IP address of local, unless that is
// unspecified or invalid. Of the limits, only Handshake and MinRate apply, after the connection is
// open.
//
// If no process listens there, the error wraps [syscall.ECONNREFUSED]. It also does if a firewall rejects the
// connection, and then wraps [ErrRejected] too, where the system tells the two apart.
func Dial(ctx context.Context, local, to netip.AddrPort, limits Limits) (*Conn, error) {
	if !to.IsValid() {
		return nil, errors.New("stream: invalid address to dial")
	}
	to = unmap(to)
	network := "tcp6"
	if to.Addr().Is4() {
		network = "tcp4"
	}
	var watch dialWatch
	dialer := net.Dialer{KeepAlive: -1, ControlContext: watch.prepare}
	if ip := local.Addr().Unmap(); ip.IsValid() && !ip.IsUnspecified() {
		dialer.LocalAddr = net.TCPAddrFromAddrPort(netip.AddrPortFrom(ip, 0))
	}
	socket, err := dialer.DialContext(ctx, network, to.String())
	if watch.end(network) && errors.Is(err, syscall.ECONNREFUSED) {
		addCause(err, ErrRejected)
	}
	if errors.Is(err, windowsRefused) {
		addCause(err, syscall.ECONNREFUSED)
	}
	if err != nil {
		return nil, err
	}
	c, err := newConn(socket, limits.withDefaults(), nil)
	if err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// addCause makes the error of a dial wrap one more. It keeps its type.
func addCause(err, cause error) {
	if op, ok := errors.AsType[*net.OpError](err); ok {
		op.Err = fmt.Errorf("%w: %w", cause, op.Err)
	}
}

// ErrRejected says that a connection was refused by an ICMP message, as firewalls do. A machine on which no process
// listens answers with a reset. Only Linux tells the two apart.
var ErrRejected = errors.New("stream: rejected by a firewall")

// windowsRefused is the ECONNREFUSED of Windows. Package syscall has another number for it, and no
// other system uses this one.
const windowsRefused = syscall.Errno(10061)

// Trust makes the connection a trusted one, after the other side has proven that it belongs to the
// cluster. The deadline becomes [Limits.Handshake] from now, plus the time for size bytes at
// [Limits.MinRate], both directions together.
//
// It returns false if too many connections are trusted or this one is closed. The caller closes it
// then. Connections of Dial have no such limit.
func (c *Conn) Trust(size int64) bool {
	if c.pass != nil && !c.pass.trust() {
		return false
	}
	return c.allow(size, false) == nil
}

// Expect extends the deadline for size more bytes, as Trust does. It never shortens it. It does
// nothing for an accepted connection that is not trusted.
func (c *Conn) Expect(size int64) {
	if c.pass != nil && !c.pass.isTrusted() {
		return
	}
	_ = c.allow(size, true) // fails only if the connection is closed
}

// allow sets the deadline for size bytes from now. With keep it never shortens it.
func (c *Conn) allow(size int64, keep bool) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	deadline := time.Now().Add(c.limits.timeFor(size))
	if keep && deadline.Before(c.deadline) {
		deadline = c.deadline
	}
	c.deadline = deadline
	return c.SetDeadline(deadline)
}

// KeepAlive has the system test the connection whenever it was idle for a time.
func (c *Conn) KeepAlive(idle time.Duration) {
	if tcp, ok := c.Conn.(*net.TCPConn); ok {
		_ = tcp.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true, Idle: idle, Interval: idle / 5, Count: 3}) // it works without
	}
}

// Close closes the connection. Calls that wait on it fail with [net.ErrClosed]. Closing again does
// nothing.
func (c *Conn) Close() error {
	err := error(nil)
	c.close.Do(func() {
		err = c.Conn.Close()
		if c.pass != nil {
			c.pass.leave()
		}
	})
	return err
}
