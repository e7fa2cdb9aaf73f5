package keyed

import (
	"context"
	"sync"
	"time"

	"github.com/selkie-go/selkie/keyed/internal/store"
)

// This file has the means to tell the time, and to wait.

// readLease is for how long a follower's answer lets a server read without asking again (rule T6).
const readLease = 500 * time.Millisecond

func instantOf(t time.Time) store.Instant { return store.Instant(t.UnixMilli()) }

// sleep waits for some time, or until wake is closed. It reports false if the context has ended.
func sleep(ctx context.Context, d time.Duration, wake <-chan struct{}) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-wake:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// A notifier wakes all goroutines that wait for a change. A waiter calls next before it looks at
// the state. The zero value is ready.
type notifier struct {
	mu      sync.Mutex
	channel chan struct{}
}

func (n *notifier) next() <-chan struct{} {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.channel == nil {
		n.channel = make(chan struct{})
	}
	return n.channel
}

func (n *notifier) notify() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.channel != nil {
		close(n.channel)
		n.channel = nil
	}
}
