package mem

import (
	"io"
	"net"
	"net/netip"
	"os"
	"sync/atomic"
	"time"
)

// retransmit is how often a write on a stream that is cut looks whether the cut has ended.
const retransmit = 100 * time.Millisecond

// A stream is one side of a [net.Pipe], with addresses as those of TCP.
type stream struct {
	net.Conn
	local, remote netip.AddrPort
	isCut         func() bool

	closed        chan struct{}
	isClosed      atomic.Bool
	writeDeadline atomic.Pointer[time.Time]
}

// newStream returns the side of the address that dials, and that of the address that accepts.
func newStream(from, to netip.AddrPort, isCut func() bool) (near, far *stream) {
	a, b := net.Pipe()
	near = &stream{Conn: a, local: from, remote: to, isCut: isCut, closed: make(chan struct{})}
	far = &stream{Conn: b, local: to, remote: from, isCut: isCut, closed: make(chan struct{})}
	return near, far
}

func (s *stream) LocalAddr() net.Addr  { return net.TCPAddrFromAddrPort(s.local) }
func (s *stream) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(s.remote) }

func (s *stream) Write(b []byte) (int, error) {
	for s.isCut() {
		wait := retransmit
		if deadline := s.writeDeadline.Load(); deadline != nil && !deadline.IsZero() {
			wait = min(wait, time.Until(*deadline))
		}
		if wait <= 0 {
			return 0, os.ErrDeadlineExceeded
		}
		select {
		case <-time.After(wait):
		case <-s.closed:
			return 0, io.ErrClosedPipe
		}
	}
	return s.Conn.Write(b)
}

func (s *stream) SetDeadline(t time.Time) error {
	s.writeDeadline.Store(&t)
	return s.Conn.SetDeadline(t)
}

func (s *stream) SetWriteDeadline(t time.Time) error {
	s.writeDeadline.Store(&t)
	return s.Conn.SetWriteDeadline(t)
}

func (s *stream) Close() error {
	if !s.isClosed.Swap(true) {
		close(s.closed)
	}
	return s.Conn.Close()
}
