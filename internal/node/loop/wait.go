package loop

import (
	"context"
	"slices"
	"sync"
)

// A Notifier wakes all goroutines that wait for a change. A waiter calls Next before it looks at
// the state, so it neither polls nor misses a change. The zero value is ready for use, and any
// goroutine may call it.
type Notifier struct {
	mu   sync.Mutex
	next chan struct{} // next is nil if nobody has called Next since the last Notify.
}

// Next returns a channel that the next call of Notify closes.
func (n *Notifier) Next() <-chan struct{} {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.next == nil {
		n.next = make(chan struct{})
	}
	return n.next
}

// Notify wakes all waiters.
func (n *Notifier) Notify() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.next != nil {
		close(n.next)
		n.next = nil
	}
}

type waiter struct {
	holds func() bool
	done  chan struct{}
}

// Await waits for a condition on state that the loop owns. The loop calls holds after each of its
// turns, beginning with the next one, until it reports true. The error is [ErrClosed] or the cause
// of the context's end.
func (e *Env) Await(ctx context.Context, holds func() bool) error {
	w := &waiter{holds, make(chan struct{})}
	if err := e.Do(func() { e.waiters = append(e.waiters, w) }); err != nil {
		return err
	}
	select {
	case <-w.done:
		return nil
	case <-e.stopped:
		return ErrClosed
	case <-ctx.Done():
		e.DoIfOpen(func() { e.waiters = slices.DeleteFunc(e.waiters, func(o *waiter) bool { return o == w }) })
		return context.Cause(ctx)
	}
}

// WakeWaiters ends the calls of Await whose conditions hold. The loop calls it after each
// iteration.
func (e *Env) WakeWaiters() {
	e.waiters = slices.DeleteFunc(e.waiters, func(w *waiter) bool {
		if !w.holds() {
			return false
		}
		close(w.done)
		return true
	})
}
