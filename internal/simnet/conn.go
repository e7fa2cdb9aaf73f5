package simnet

import (
	"bytes"
	"io"
	"net"
	"os"
	"syscall"
	"time"
)

// A conn is one end of a connection. The mutex of the network guards it.
type conn struct {
	host      *Host
	peer      *conn
	isDialled bool // This end has opened the connection.
	out       flow // carries what is written here to the peer

	unread   bytes.Buffer
	hasEnded bool // the peer has closed its end, and all that it wrote has arrived
	isClosed bool
	isReset  bool

	readDeadline, writeDeadline time.Time
	changed                     chan struct{} // is closed to wake the calls that wait; nil if there is none
}

func newConnection(from, to *Host) (dialled, accepted *conn) {
	dialled, accepted = &conn{host: from, isDialled: true}, &conn{host: to}
	dialled.peer, accepted.peer = accepted, dialled
	for _, c := range [...]*conn{dialled, accepted} {
		c.out = newFlow(c)
		c.host.conns[c] = struct{}{}
	}
	return dialled, accepted
}

// isCut reports whether the rules of the network drop the next packet of the connection.
func (c *conn) isCut() bool {
	if !c.isDialled {
		return c.peer.isCut()
	}
	return c.host.network.cutsConnection(c.host, c.peer.host)
}

func (c *conn) LocalAddr() net.Addr  { return net.TCPAddrFromAddrPort(c.host.addr) }
func (c *conn) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(c.peer.host.addr) }

func (c *conn) SetDeadline(t time.Time) error {
	return c.change(func() { c.readDeadline, c.writeDeadline = t, t })
}

func (c *conn) SetReadDeadline(t time.Time) error  { return c.change(func() { c.readDeadline = t }) }
func (c *conn) SetWriteDeadline(t time.Time) error { return c.change(func() { c.writeDeadline = t }) }

// Close sends what was written, and then the end of the connection.
func (c *conn) Close() error { return c.change(c.close) }

func (c *conn) change(f func()) error {
	n := c.host.network
	n.mu.Lock()
	defer n.unlock()
	if c.isClosed {
		return net.ErrClosed
	}
	f()
	c.notify()
	return nil
}

func (c *conn) close() {
	c.isClosed, c.unread = true, bytes.Buffer{}
	c.isReset = c.isReset || c.host.isOff // A machine without power forgets what it had yet to send.
	delete(c.host.conns, c)
	c.notify()
	c.out.resume()
	c.peer.out.resume() // It may be waiting for us to read.
}

// reset breaks this end. What has arrived can still be read.
func (c *conn) reset() {
	c.isReset = true
	delete(c.host.conns, c)
	c.notify()
}

func (c *conn) Read(b []byte) (int, error) {
	n := c.host.network
	n.mu.Lock()
	defer n.unlock()
	err := c.await(&c.readDeadline, func() bool { return c.unread.Len() > 0 || c.hasEnded || c.isReset })
	switch {
	case err != nil:
		return 0, err
	case c.unread.Len() > 0:
		defer c.peer.out.resume()
		return c.unread.Read(b)
	case c.hasEnded:
		return 0, io.EOF
	}
	return 0, errReset
}

func (c *conn) Write(b []byte) (written int, err error) {
	n := c.host.network
	n.mu.Lock()
	defer n.unlock()
	for written < len(b) {
		err = c.await(&c.writeDeadline, func() bool { return c.out.room() > 0 || c.isReset })
		if err != nil {
			return written, err
		}
		if c.isReset {
			return written, errReset
		}
		size := min(len(b)-written, c.out.room())
		c.out.write(b[written : written+size])
		written += size
	}
	return written, nil
}

// KeepAlive does nothing, but shows a node that the connection stands for a socket.
func (c *conn) KeepAlive(time.Duration) {}

var errReset = &net.OpError{Op: "transfer", Net: "tcp", Err: syscall.ECONNRESET}

// await waits until a condition holds, and releases the mutex meanwhile. It fails at the deadline,
// and after Close.
func (c *conn) await(deadline *time.Time, isReady func() bool) error {
	for {
		switch {
		case c.isClosed:
			return net.ErrClosed
		case !deadline.IsZero() && !time.Now().Before(*deadline):
			return os.ErrDeadlineExceeded
		case isReady():
			return nil
		}
		c.awaitChange(*deadline)
	}
}

func (c *conn) awaitChange(deadline time.Time) {
	if c.changed == nil {
		c.changed = make(chan struct{})
	}
	changed := c.changed
	var expired <-chan time.Time
	if !deadline.IsZero() {
		timer := time.NewTimer(time.Until(deadline))
		defer timer.Stop()
		expired = timer.C
	}
	c.host.network.unlock()
	defer c.host.network.mu.Lock()
	select {
	case <-changed:
	case <-expired:
	}
}

func (c *conn) notify() {
	if c.changed != nil {
		close(c.changed)
		c.changed = nil
	}
}
