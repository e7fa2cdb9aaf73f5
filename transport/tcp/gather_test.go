package tcp

import (
	"net"
	"net/netip"
	"slices"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// A recordingSocket notes the size of each write, and fails with err.
type recordingSocket struct {
	net.Conn
	sizes    []int
	err      error
	isClosed bool
}

func (s *recordingSocket) Write(b []byte) (int, error) {
	s.sizes = append(s.sizes, len(b))
	return len(b), s.err
}

func (s *recordingSocket) Close() error {
	s.isClosed = true
	return nil
}

// A splitter writes in records, as TLS does.
type splitter struct{ net.Conn }

func (s splitter) Write(b []byte) (int, error) {
	for record := range slices.Chunk(b, minGathered) {
		if _, err := s.Conn.Write(record); err != nil {
			return 0, err
		}
	}
	return len(b), nil
}

func TestRecordsOfALargeWriteLeaveTogether(t *testing.T) {
	socket := &recordingSocket{}
	c := new(registry).add(socket, netip.AddrPort{})
	c.Conn = splitter{c.gather(socket)}
	for _, size := range []int{100, 60_000, 100} {
		_, err := c.Write(make([]byte, size))
		assert.Must(t, err)
	}
	assert.Equal(t, "the writes", socket.sizes, []int{100, 60_000, 100})

	socket.err = net.ErrClosed
	_, err := c.Write(make([]byte, 60_000))
	assert.WantError(t, "a write that fails", err, net.ErrClosed)
	assert.Equal(t, "the connection is closed", socket.isClosed, true)
}
