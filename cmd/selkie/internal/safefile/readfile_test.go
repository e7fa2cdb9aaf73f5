package safefile

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// A macPipe behaves like a pipe on macOS whose writer needs until some time.
type macPipe struct{ written time.Time }

func (p macPipe) Read(b []byte) (int, error) {
	if time.Now().Before(p.written) {
		return 0, &fs.PathError{Op: "read", Path: "pipe", Err: syscall.EAGAIN}
	}
	return copy(b, "key"), io.EOF
}

func TestSlowWriterOfAPipeIsAwaitedUntilTheDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		read := func(delay time.Duration) ([]byte, error) {
			return io.ReadAll(pollingReader{macPipe{time.Now().Add(delay)}, time.Now().Add(pipeTime)})
		}
		if text, err := read(pipeTime / 2); string(text) != "key" || err != nil {
			t.Errorf("before the deadline: got %q, %v", text, err)
		}
		if _, err := read(2 * pipeTime); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("after the deadline: got %v", err)
		}
	})
}
