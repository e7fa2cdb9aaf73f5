package socket

import (
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestWriteDoesNotExtendADeadlineInThePast(t *testing.T) {
	ours, theirs := net.Pipe()
	defer ours.Close()
	go func() { _, _ = io.Copy(io.Discard, theirs) }()
	c := &connection{Conn: ours}
	assert.Must(t, c.SetWriteDeadline(time.Now().Add(-time.Second)))
	if _, err := c.Write([]byte("end")); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("got %v, want an exceeded deadline", err)
	}
	assert.Must(t, c.SetWriteDeadline(time.Time{}))
	_, err := c.Write([]byte("next"))
	assert.Must(t, err)
}
