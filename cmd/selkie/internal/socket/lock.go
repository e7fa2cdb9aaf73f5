package socket

import (
	"errors"
	"path/filepath"
	"time"

	"github.com/selkie-go/selkie/internal/durable"
)

const (
	// lockPatience limits the wait for the lock, because its holder may be frozen, or another
	// user's program in /tmp.
	lockPatience = 3 * time.Second
	lockPause    = 2 * time.Millisecond
)

// lock keeps other agents from changing the socket and its marker. Opening a socket takes several
// steps, between which it looks dead or lacks its marker. If the directory cannot be locked, the
// caller goes on without that protection.
func (e Endpoint) lock() (unlock func()) {
	deadline := time.Now().Add(lockPatience)
	for {
		held, err := durable.LockInPlace(filepath.Dir(e.Addr))
		if err == nil {
			return func() { held.Close() }
		}
		if !errors.Is(err, durable.ErrLocked) || !time.Now().Before(deadline) {
			return func() {}
		}
		time.Sleep(lockPause)
	}
}
