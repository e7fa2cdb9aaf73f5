// Package udp sends and receives datagrams over a UDP socket.
package udp

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// MaxPayload is the largest payload of a datagram, which is that of an IPv4 packet.
const MaxPayload = 65507

// Requested sizes of the socket buffers. Many members may answer at once, and the system drops
// datagrams that do not fit. It may grant less.
const (
	readBuffer  = 4 << 20
	writeBuffer = 1 << 20
)

// A Conn is a socket. Its methods may be called concurrently.
type Conn struct {
	socket *net.UDPConn
	local  netip.AddrPort
	quota  *sendQuota
	waiter *waiter

	writing sync.Mutex
	writer  *writer

	close  sync.Once
	closed chan struct{}

	sent, sentBytes         atomic.Uint64
	received, receivedBytes atomic.Uint64
	readErrors, writeErrors [NumErrorKinds]atomic.Uint64
}

// Listen opens a socket. With port 0 the system chooses one, see [Conn.LocalAddr]. The IPv6 wildcard
// also receives IPv4. Every other address receives its own family only.
func Listen(bind netip.AddrPort) (*Conn, error) {
	if !bind.IsValid() {
		return nil, errors.New("udp: invalid address to listen on")
	}
	bind = unmap(bind)
	network := "udp"
	if bind.Addr().Is4() {
		network = "udp4" // else 0.0.0.0 would mean IPv6 as well
	}
	socket, err := net.ListenUDP(network, net.UDPAddrFromAddrPort(bind))
	if err != nil {
		return nil, err
	}
	growBuffer(readBuffer, socket.SetReadBuffer)
	growBuffer(writeBuffer, socket.SetWriteBuffer)
	raw, err := socket.SyscallConn()
	if err != nil {
		return nil, errors.Join(err, socket.Close())
	}
	local := unmap(socket.LocalAddr().(*net.UDPAddr).AddrPort())
	return &Conn{
		socket: socket,
		local:  local,
		quota:  &sendQuota{measure: sendBuffer(raw)},
		waiter: newWaiter(raw),
		writer: newWriter(socket, raw, local.Addr()),
		closed: make(chan struct{}),
	}, nil
}

// unmap returns an IPv4 address in its 4-byte form, so that equal addresses are equal values.
func unmap(a netip.AddrPort) netip.AddrPort {
	return netip.AddrPortFrom(a.Addr().Unmap(), a.Port())
}

// ReadFrom waits for the next datagram, copies it into b, and returns its source. A datagram that
// fills b completely may be truncated. It is dropped, and counted as [ErrorTooBig].
//
// Errors of the socket are counted and skipped. The only error is [net.ErrClosed], after [Conn.Close].
func (c *Conn) ReadFrom(b []byte) (n int, from netip.AddrPort, err error) {
	failures := 0
	for {
		n, from, err := c.socket.ReadFromUDPAddrPort(b)
		if err != nil {
			if !c.survive(err, failures) {
				return 0, netip.AddrPort{}, net.ErrClosed
			}
			failures++
			continue
		}
		failures = 0
		if n == len(b) {
			c.readErrors[ErrorTooBig].Add(1)
			continue
		}
		c.quota.hear(from.Addr().Unmap())
		c.received.Add(1)
		c.receivedBytes.Add(uint64(n))
		return n, unmap(from), nil
	}
}

// Wait waits until a datagram can be read or the socket is closed, so that the caller of [Conn.ReadFrom]
// needs no buffer meanwhile. It may return earlier, and returns at once on systems other than Unix.
func (c *Conn) Wait() { c.waiter.wait() }

// survive counts an error of reading and reports whether to continue. After many errors it pauses, to
// save CPU time.
func (c *Conn) survive(err error, failures int) bool {
	if errors.Is(err, net.ErrClosed) {
		return false
	}
	c.readErrors[kindOf(err)].Add(1)
	if failures < 16 {
		return true
	}
	select {
	case <-c.closed:
		return false
	case <-time.After(10 * time.Millisecond):
		return true
	}
}

// WriteTo sends a payload of at most [MaxPayload] bytes. It does not block. An error is counted, and
// means that this datagram is lost. After [Conn.Close] it is [net.ErrClosed].
//
// If the send buffer is full, the error is [syscall.EAGAIN], on Windows after up to 10 ms. On Linux, hosts
// that have not been heard for three seconds get only a part of the buffer, because datagrams for dead
// machines stay in it.
func (c *Conn) WriteTo(b []byte, to netip.AddrPort) error {
	if len(b) > MaxPayload {
		c.writeErrors[ErrorTooBig].Add(1)
		return fmt.Errorf("udp: a payload of %d bytes: no more than %d fit", len(b), MaxPayload)
	}
	if err := c.write(b, unmap(to)); err != nil {
		if errors.Is(err, net.ErrClosed) {
			return net.ErrClosed
		}
		c.writeErrors[kindOf(err)].Add(1)
		return fmt.Errorf("udp: send to %v: %w", to, err)
	}
	c.sent.Add(1)
	c.sentBytes.Add(uint64(len(b)))
	return nil
}

// errOverQuota is the error for a datagram that a sendQuota does not allow.
var errOverQuota = fmt.Errorf("the host is silent, and the send buffer is filling up: %w", syscall.EAGAIN)

func (c *Conn) write(b []byte, to netip.AddrPort) error {
	if !c.quota.allows(to.Addr(), len(b)) {
		return errOverQuota
	}
	c.writing.Lock()
	defer c.writing.Unlock()
	return c.writer.write(b, to)
}

// LocalAddr returns the address of the socket.
func (c *Conn) LocalAddr() netip.AddrPort { return c.local }

// Close closes the socket. A waiting ReadFrom returns. Closing again does
// nothing.
func (c *Conn) Close() error {
	err := error(nil)
	c.close.Do(func() {
		close(c.closed)
		err = c.socket.Close()
	})
	return err
}

// Stats are the counters of a [Conn]. They only grow.
type Stats struct {
	// Sent and Received count datagrams, and their bytes.
	Sent, SentBytes         uint64
	Received, ReceivedBytes uint64
	// ReadErrors and WriteErrors count errors of the socket, by [ErrorKind].
	ReadErrors, WriteErrors [NumErrorKinds]uint64
}

// Stats returns the counters.
func (c *Conn) Stats() Stats {
	s := Stats{
		Sent:          c.sent.Load(),
		SentBytes:     c.sentBytes.Load(),
		Received:      c.received.Load(),
		ReceivedBytes: c.receivedBytes.Load(),
	}
	for i := range NumErrorKinds {
		s.ReadErrors[i] = c.readErrors[i].Load()
		s.WriteErrors[i] = c.writeErrors[i].Load()
	}
	return s
}
