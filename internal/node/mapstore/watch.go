package mapstore

import (
	"context"
	"iter"

	"github.com/selkie-go/selkie/internal/chans"
	"github.com/selkie-go/selkie/internal/insight"
	"github.com/selkie-go/selkie/internal/status"
)

// Watch returns first every entry, and then every change, until ctx ends or the node is closed.
func (m *Map) Watch[E EntryType](ctx context.Context) iter.Seq[E] {
	return func(yield func(E) bool) {
		w := newWatcher(nil)
		m.subscribeWithKeys(w)
		defer m.unsubscribe(w)
		var memory [1]insight.Entry
		for isOpen := true; ctx.Err() == nil; {
			if next := m.take(w, memory[:0], 1); len(next) > 0 {
				if !yield(E(next[0])) {
					return
				}
				clear(next) // An idle watcher must not keep an old value.
				continue
			}
			if !isOpen {
				return
			}
			select {
			case <-w.wake:
			case <-ctx.Done():
			case <-m.store.cfg.Stopped:
				isOpen = false
			}
		}
	}
}

// WatchBatches is like [Map.Watch], but returns a snapshot as soon as the node can vouch for one,
// and then the changes in batches. The caller owns the slices.
func (m *Map) WatchBatches[E EntryType](ctx context.Context) iter.Seq[[]E] {
	take := func(w *watcher) ([]E, <-chan struct{}) { return m.takeAll[E](w), nil }
	return m.watchFromSnapshot(ctx, nil, m.subscribeWithSnapshot[E], take)
}

// A takeFunc returns the next changes of a watcher, as entries or as batches, if there are any. A
// follower of the feed also gets a channel, and has to publish the recent changes when it receives
// a signal there.
type takeFunc[T any] func(*watcher) (changes []T, unpublished <-chan struct{})

// watchFromSnapshot watches one key, or all if only is nil. It returns the snapshot that subscribe
// makes, and then the changes.
func (m *Map) watchFromSnapshot[T any](ctx context.Context, only *string, subscribe func(*watcher) []T, take takeFunc[T]) iter.Seq[[]T] {
	return func(yield func([]T) bool) {
		if m.awaitFirstSnapshot(ctx, only) != nil {
			return
		}
		w := newWatcher(only)
		defer m.unsubscribe(w)
		if ctx.Err() != nil || !yield(subscribe(w)) {
			return
		}
		m.yieldChanges(ctx, w, take, yield)
	}
}

// yieldChanges passes the changes of a watcher on, until ctx ends or the node is closed.
func (m *Map) yieldChanges[T any](ctx context.Context, w *watcher, take takeFunc[T], yield func([]T) bool) {
	for isOpen := true; ctx.Err() == nil; {
		changes, unpublished := take(w)
		if len(changes) > 0 {
			if !yield(changes) {
				return
			}
			continue
		}
		if !isOpen {
			return
		}
		select {
		case <-w.wake:
		case <-unpublished:
			m.publishBetweenWrites()
		case <-ctx.Done():
		case <-m.store.cfg.Stopped:
			m.publishBetweenWrites()
			isOpen = false
		}
	}
}

// awaitFirstSnapshot waits until a watcher may be told what a map has. A node without saved maps
// also waits for the seconds in which its cluster may still call, because a program may take an
// empty map as the reason to write its defaults. One without seeds shows its own writes at once.
func (m *Map) awaitFirstSnapshot(ctx context.Context, only *string) error {
	joining := m.store.cfg.Joining
	err := joining.Await(ctx, func(s status.Status) bool { return s.Unready == nil })
	if err != nil || m.store.wereSaved || isSettled(joining.Status()) {
		return err
	}
	whileEmpty, stop := m.whileEmpty(ctx, only)
	defer stop()
	_ = joining.Await(whileEmpty, isSettled) // The next call has the error.
	return joining.Await(ctx, func(s status.Status) bool { return isSettled(s) || s.Members.Reason == status.MayBeFirst })
}

func isSettled(s status.Status) bool { return s.Members.Extent != status.Pending }

// whileEmpty returns a context that ends when the map has a key, or any if only is nil.
func (m *Map) whileEmpty(ctx context.Context, only *string) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		defer cancel()
		w := newWatcher(only)
		defer m.unsubscribe(w)
		if len(m.subscribeWithSnapshot[insight.Entry](w)) == 0 {
			_ = chans.Await(ctx, w.wake) // The context ends either way.
		}
	}()
	return ctx, cancel
}
