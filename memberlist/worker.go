package memberlist

import (
	"context"
	"math"
	"sync"
	"time"
)

// A worker calls code of the program, which may block: one function at a time, in order. It has a
// goroutine only while there is work. The zero value is ready.
type worker struct {
	mu      sync.Mutex
	calls   []func() // the first one is running
	done    uint64   // how many have returned
	stopped bool
}

// add queues a function, and reports false if limit functions have not returned yet.
func (w *worker) add(limit int, f func()) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.stopped || len(w.calls) >= limit {
		return false
	}
	if w.calls = append(w.calls, f); len(w.calls) == 1 {
		go func() {
			for ; f != nil; f = w.next() {
				f()
			}
		}()
	}
	return true
}

func (w *worker) next() func() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.done++
	if w.stopped || len(w.calls) == 1 {
		w.calls = nil
		return nil
	}
	w.calls[0], w.calls = nil, w.calls[1:]
	return w.calls[0]
}

func (w *worker) progress() (done uint64, waiting int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.done, len(w.calls)
}

// blockedAfter is how long a function runs before it counts as blocked.
const blockedAfter = time.Second

// wait returns when the functions that are queued now have returned, or one of them is blocked. That may
// be the caller itself.
func (w *worker) wait() {
	before, waiting := w.progress()
	reached := make(chan struct{})
	if waiting == 0 || !w.add(math.MaxUint16, func() { close(reached) }) {
		return
	}
	for {
		select {
		case <-reached:
			return
		case <-time.After(blockedAfter):
		}
		done, _ := w.progress()
		if done == before {
			return
		}
		before = done
	}
}

// stop drops all queued and future functions. It does not wait for the running one.
func (w *worker) stop() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.stopped = true
}

// A group bounds a number of goroutines.
type group chan struct{}

// try runs f on a goroutine, unless there are too many.
func (g group) try(f func()) {
	select {
	case g <- struct{}{}:
		go g.call(f)
	default:
	}
}

// run runs f on a goroutine as soon as there is room. It reports false if the context ends before.
func (g group) run(ctx context.Context, f func()) bool {
	if ctx.Err() != nil || deliver(g, struct{}{}, ctx.Done()) != nil {
		return false
	}
	go g.call(f)
	return true
}

func (g group) call(f func()) {
	defer func() { <-g }()
	f()
}

// expiry is time.After, but a timeout of 0 never ends.
func expiry(timeout time.Duration) <-chan time.Time {
	if timeout <= 0 {
		return nil
	}
	return time.After(timeout)
}
