package view

import (
	"context"
	"iter"
	"sync"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie/internal/chans"
	"github.com/selkie-go/selkie/internal/node/loop"
)

// A Feed has the latest view, and hands events to its watchers.
type Feed struct {
	beforeChange func()
	current      atomic.Pointer[View]
	buffer       int           // events that a watcher may be behind
	lost         atomic.Uint64 // how often a watcher fell behind
	replaced     loop.Notifier // It wakes the watchers that need only the latest view.

	// The mutex lets watchers see a view and its events at once.
	mu       sync.Mutex
	watchers map[*watcher]struct{}
}

// A watcher is a call of Watch.
type watcher struct {
	pending []Event
	// behind says that the watcher gets a snapshot in place of pending. A new watcher is
	// behind, too.
	behind bool
	wake   chan struct{}
}

// NewFeed returns a feed that begins with v. A watcher may be up to buffer events behind. The feed
// calls beforeChange on the loop before it replaces the view.
func NewFeed(buffer int, v *View, beforeChange func()) *Feed {
	f := &Feed{buffer: buffer, beforeChange: beforeChange, watchers: make(map[*watcher]struct{})}
	f.current.Store(v)
	return f
}

// View returns the latest view, without a lock.
func (f *Feed) View() *View { return f.current.Load() }

// Replaced returns a channel that is closed when the view is next replaced. Call it before View.
func (f *Feed) Replaced() <-chan struct{} { return f.replaced.Next() }

// Lost returns how often a watcher has fallen behind.
func (f *Feed) Lost() uint64 { return f.lost.Load() }

// Watch returns an [EventSnapshot] and then every event. A watcher that falls behind gets another
// snapshot instead. The sequence ends with ctx, or with the last events of a closed node.
func (f *Feed) Watch(ctx context.Context, e *loop.Env) iter.Seq[Event] {
	return func(yield func(Event) bool) {
		w := f.subscribe()
		defer f.unsubscribe(w)
		var batch []Event
		watch(ctx, e, w.wake, func() []Event {
			batch = f.take(w, batch)
			return batch
		}, yield)
	}
}

// Publish replaces the view, and tells watchers the events that led to it.
func (f *Feed) Publish(v *View, events []Event) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.replace(v)
	if len(events) == 0 {
		return
	}
	for w := range f.watchers {
		f.push(w, events)
	}
}

// PublishIfUnwatched replaces the view unless there is a watcher, and reports whether it did.
func (f *Feed) PublishIfUnwatched(v *View) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.watchers) > 0 {
		return false
	}
	f.replace(v)
	return true
}

func (f *Feed) replace(v *View) {
	f.beforeChange()
	f.current.Store(v)
	f.replaced.Notify()
}

func (f *Feed) push(w *watcher, events []Event) {
	switch {
	case w.behind:
	case len(w.pending)+len(events) > f.buffer:
		w.pending, w.behind = w.pending[:0], true
		f.lost.Add(1)
	default:
		w.pending = append(w.pending, events...)
	}
	chans.Signal(w.wake)
}

// take returns the pending events of a watcher. It reuses the memory of the previous result.
func (f *Feed) take(w *watcher, memory []Event) []Event {
	f.mu.Lock()
	events := w.pending
	clear(memory)
	w.pending = memory[:0]
	snapshot := w.behind
	w.behind = false
	v := f.View()
	f.mu.Unlock()
	if snapshot {
		events = append(events[:0], Event{Time: time.Now(), Kind: EventSnapshot, Member: v.self, Snapshot: v})
	}
	return events
}

func (f *Feed) subscribe() *watcher {
	w := &watcher{behind: true, wake: make(chan struct{}, 1)}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.watchers[w] = struct{}{}
	return w
}

func (f *Feed) unsubscribe(w *watcher) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.watchers, w)
}

// watch yields the items that take returns after each signal. It ends with ctx, or with the last
// items of a closed node.
func watch[T any](ctx context.Context, e *loop.Env, wake <-chan struct{}, take func() []T, yield func(T) bool) {
	for open := true; ; {
		for _, item := range take() {
			if ctx.Err() != nil || !yield(item) {
				return
			}
		}
		if !open {
			return
		}
		select {
		case <-wake:
		case <-ctx.Done():
			return
		case <-e.Stopped():
			open = false
		}
	}
}
