//go:build unix

package udp

import (
	"errors"
	"sync"
	"syscall"
)

// A waiter waits for a datagram without reading it.
type waiter struct {
	raw syscall.RawConn

	// The state of look is in fields, so that no closure is made for each wait.
	mu        sync.Mutex
	look      func(fd uintptr) bool
	hasLooked bool
	first     [1]byte
}

func newWaiter(raw syscall.RawConn) *waiter {
	w := &waiter{raw: raw}
	w.look = func(fd uintptr) bool {
		if w.hasLooked {
			return true // the poller has seen one since
		}
		w.hasLooked = true
		_, _, err := syscall.Recvfrom(int(fd), w.first[:], syscall.MSG_PEEK)
		return !errors.Is(err, syscall.EAGAIN)
	}
	return w
}

func (w *waiter) wait() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.hasLooked = false
	_ = w.raw.Read(w.look) // the next read has the same error
}
