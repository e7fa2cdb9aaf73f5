package memberlist

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// writes follows the datagrams that carry a message, from the outbox to the transport.
type writes struct {
	written   chan struct{} // closed when the transport has taken one
	taken     atomic.Int64  // how many it has
	hasFailed atomic.Bool   // for any of them

	mu      sync.Mutex
	pending int
	none    chan struct{} // closed when pending is 0 again
	next    chan struct{} // closed when the transport takes one more
}

func newWrites() *writes { return &writes{written: make(chan struct{}), next: make(chan struct{})} }

// follow adds a datagram to each of some writes, and returns the function that takes its result.
func follow(all []*writes) (done func(error)) {
	if len(all) == 0 {
		return func(error) {}
	}
	for _, w := range all {
		w.begin()
	}
	return func(err error) {
		for _, w := range all {
			w.end(err)
		}
	}
}

func (w *writes) begin() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.pending++; w.pending == 1 {
		w.none = make(chan struct{})
	}
}

func (w *writes) end(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if err != nil {
		w.hasFailed.Store(true)
	} else {
		if w.taken.Add(1) == 1 {
			close(w.written)
		}
		close(w.next)
		w.next = make(chan struct{})
	}
	if w.pending--; w.pending == 0 {
		close(w.none)
	}
}

// settled returns a channel that is closed when none is on its way to the transport.
func (w *writes) settled() <-chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.pending == 0 {
		return closedChannel()
	}
	return w.none
}

// await returns when the transport has taken enough datagrams, or none for some time, or none is on
// its way.
func (w *writes) await(ctx context.Context, patience time.Duration, enough int64) {
	for settled := w.settled(); ; {
		w.mu.Lock()
		next, isEnough := w.next, w.taken.Load() >= enough
		w.mu.Unlock()
		if isEnough {
			return
		}
		select {
		case <-next:
			continue
		case <-settled:
		case <-ctx.Done():
		case <-time.After(patience):
		}
		return
	}
}

// enoughWrites returns how often an original among some members has written its own message when
// Leave or UpdateNode returns. That is before the last write.
func (c *Config) enoughWrites(members int) int64 {
	return int64(max(transmissions(c.RetransmitMult, members)-1, 1))
}
