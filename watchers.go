package selkie

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie/internal/chans"
	"github.com/selkie-go/selkie/internal/node/loop"
)

// members has the view of the members, and hands events to its watchers.
type members struct {
	beforeChange func() // The loop calls it before it replaces the view.
	current      atomic.Pointer[view]
	buffer       int           // events that a watcher may be behind
	lost         atomic.Uint64 // how often a watcher fell behind

	owners   ownerCache
	services serviceCache
	resolved resolutionCache
	replaced loop.Notifier // It wakes the watchers that need only the latest view.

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

func newMembers(buffer int, v *view) *members {
	m := &members{buffer: buffer, owners: ownerCache{includes: isActiveMember}, watchers: make(map[*watcher]struct{})}
	m.beforeChange = func() {}
	m.current.Store(v)
	return m
}

func (m *members) view() *view { return m.current.Load() }

// publish replaces the view, and tells watchers the events that led to it.
func (m *members) publish(v *view, events []Event) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.replace(v)
	if len(events) == 0 {
		return
	}
	for w := range m.watchers {
		m.push(w, events)
	}
}

// publishIfUnwatched replaces the view unless there is a watcher, and reports whether it did.
func (m *members) publishIfUnwatched(v *view) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.watchers) > 0 {
		return false
	}
	m.replace(v)
	return true
}

func (m *members) replace(v *view) {
	m.beforeChange()
	m.current.Store(v)
	m.replaced.Notify()
}

func (m *members) push(w *watcher, events []Event) {
	switch {
	case w.behind:
	case len(w.pending)+len(events) > m.buffer:
		w.pending, w.behind = w.pending[:0], true
		m.lost.Add(1)
	default:
		w.pending = append(w.pending, events...)
	}
	chans.Signal(w.wake)
}

// take returns the pending events of a watcher. It reuses the memory of the previous result.
func (m *members) take(w *watcher, memory []Event) []Event {
	m.mu.Lock()
	events := w.pending
	clear(memory)
	w.pending = memory[:0]
	snapshot := w.behind
	w.behind = false
	v := m.view()
	m.mu.Unlock()
	if snapshot {
		events = append(events[:0], Event{Time: time.Now(), Kind: EventSnapshot, Member: v.self, Members: v.list()})
	}
	return events
}

func (m *members) subscribe() *watcher {
	w := &watcher{behind: true, wake: make(chan struct{}, 1)}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.watchers[w] = struct{}{}
	return w
}

func (m *members) unsubscribe(w *watcher) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.watchers, w)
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
