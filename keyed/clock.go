package keyed

import (
	"context"
	"sync"
	"time"

	"github.com/selkie-go/selkie/keyed/internal/store"
)

// This file has the times on which the rules rely, and the means to wait.

const (
	// readLease is for how long a follower's answer lets a server read without asking again (rule T6).
	readLease = 500 * time.Millisecond
	// hostLease is for how long a host serves after a majority has last confirmed it (rule T8).
	hostLease = 20 * time.Second
	// leastSilence is how long a coordinator must have waited for a host before it excludes that.
	leastSilence = 4 * time.Second
)

// withDrift returns how long one host waits to be sure that a time has passed on another.
func withDrift(d time.Duration) time.Duration { return d + d/10 }

// age returns the time since a moment by the clock that shows more. The monotonic clock stands
// still while a machine is suspended, and the wall clock may be set back.
func age(since, now time.Time) time.Duration {
	return max(now.Sub(since), now.Round(0).Sub(since.Round(0)))
}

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
