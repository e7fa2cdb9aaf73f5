package tcp

import (
	"net"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// maxServed is how many trusted streams of others may be open.
	maxServed = 256
	// minRate is the lowest rate of a stream in bytes a second, as in package stream.
	minRate = 16 << 10
)

// A streamConn has the methods of all streams that do not depend on the handshake.
type streamConn struct{ conn *conn }

func (s streamConn) LocalAddr() net.Addr                { return s.conn.socket.LocalAddr() }
func (s streamConn) RemoteAddr() net.Addr               { return s.conn.socket.RemoteAddr() }
func (s streamConn) SetDeadline(t time.Time) error      { return s.conn.socket.SetDeadline(t) }
func (s streamConn) SetReadDeadline(t time.Time) error  { return s.conn.socket.SetReadDeadline(t) }
func (s streamConn) SetWriteDeadline(t time.Time) error { return s.conn.socket.SetWriteDeadline(t) }
func (s streamConn) KeepAlive(idle time.Duration)       { s.conn.KeepAlive(idle) }

// Trust extends the deadline for a number of bytes, as that of package stream does.
func (s streamConn) Trust(size int64) bool {
	if b, ok := s.conn.socket.(bounded); ok {
		return b.Trust(size)
	}
	const day = 24 * 60 * 60
	return s.SetDeadline(time.Now().Add(openingTime+time.Duration(min(size/minRate+1, day))*time.Second)) == nil
}

// An acceptedStream is one that another member has opened.
type acceptedStream struct {
	streamConn
	served *atomic.Int32

	mu                  sync.Mutex
	isCounted, isClosed bool
}

func (s *acceptedStream) Read(b []byte) (int, error)  { return s.conn.Read(b) }
func (s *acceptedStream) Write(b []byte) (int, error) { return s.conn.Write(b) }

// Trust also reports false if too many streams are trusted.
func (s *acceptedStream) Trust(size int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.isCounted && !s.isClosed {
		if s.isCounted = s.served.Add(1) <= maxServed; !s.isCounted {
			s.served.Add(-1)
		}
	}
	return s.isCounted && s.streamConn.Trust(size)
}

func (s *acceptedStream) Close() error {
	s.conn.close()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.isCounted {
		s.served.Add(-1)
	}
	s.isCounted = false
	s.isClosed = true
	return nil
}

// A dialledStream is one of ours. It opens when it is first used.
type dialledStream struct {
	streamConn
	transport *Transport

	isUsed  atomic.Bool
	opening sync.Once
	failed  error
}

func (s *dialledStream) open() error {
	s.isUsed.Store(true)
	s.opening.Do(func() { _, s.failed = s.transport.call(s.conn, streamProtocol, nil) })
	return s.failed
}

func (s *dialledStream) Read(b []byte) (int, error) {
	if err := s.open(); err != nil {
		return 0, err
	}
	return s.conn.Read(b)
}

func (s *dialledStream) Write(b []byte) (int, error) {
	if err := s.open(); err != nil {
		return 0, err
	}
	return s.conn.Write(b)
}

// Close finishes the handshake of an unused stream in the background if ports are shared. An HTTP
// server would log an error for it.
func (s *dialledStream) Close() error {
	if t := s.transport; t.server == nil || s.isUsed.Swap(true) || !t.workers.start(func() {
		_ = s.open() // the port was open, and nobody wants to know more
		s.conn.close()
	}) {
		s.conn.close()
	}
	return nil
}
