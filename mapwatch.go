package selkie

import (
	"bytes"
	"container/list"
	"context"
	"iter"
	"slices"
	"strings"

	"github.com/selkie-go/selkie/internal/chans"
)

// Watch returns first every entry, and then every change, until ctx ends or the node is closed. It
// never delays the node: of a key that changes faster than the loop body runs, some values are left
// out, but never the last one. Each entry differs from the one before it for its key. Use
// [Map.WatchBatches] to learn where the initial snapshot ends.
func (m *Map) Watch(ctx context.Context) iter.Seq[Entry] { return m.watch(ctx, nil) }

// watch is Watch for one key, or for all if only is nil.
func (m *Map) watch(ctx context.Context, only *string) iter.Seq[Entry] {
	return func(yield func(Entry) bool) {
		w := m.subscribe(only)
		defer m.unsubscribe(w)
		for isOpen := true; ctx.Err() == nil; {
			if e, ok := m.take(w); ok {
				if !yield(e) {
					return
				}
				continue
			}
			if !isOpen {
				return
			}
			select {
			case <-w.wake:
			case <-ctx.Done():
			case <-m.maps.stopped:
				isOpen = false
			}
		}
	}
}

// WatchBatches is like [Map.Watch], but returns the entries in batches. The first batch comes as
// soon as the node is [Node.Ready], and so has the maps of its cluster. It has all entries of the
// map, sorted by key, and is empty if the map is. Each later batch has the keys that have changed
// since the one before it, each once, and is never empty.
//
// The caller may keep and change the slices. A batch is not a transaction: two writes may come in
// different batches.
func (m *Map) WatchBatches(ctx context.Context) iter.Seq[[]Entry] { return m.watchBatches(ctx, nil) }

// watchBatches is WatchBatches for one key, or for all if only is nil.
func (m *Map) watchBatches(ctx context.Context, only *string) iter.Seq[[]Entry] {
	return func(yield func([]Entry) bool) {
		if m.maps.waitReady(ctx) != nil {
			return
		}
		w := m.subscribe(only)
		defer m.unsubscribe(w)
		for isFirst, isOpen := true, true; ctx.Err() == nil; isFirst = false {
			batch := m.takeAll(w)
			if isFirst { // Keys may have been added since the subscription.
				slices.SortFunc(batch, func(a, b Entry) int { return strings.Compare(a.Key, b.Key) })
			}
			if ((isFirst || len(batch) > 0) && !yield(batch)) || !isOpen {
				return
			}
			select {
			case <-w.wake:
			case <-ctx.Done():
			case <-m.maps.stopped:
				isOpen = false
			}
		}
	}
}

// A mapKey has the watches of a map, limited to one key. The HTTP API uses it.
type mapKey struct {
	m   *Map
	key string
}

// Watch is [Map.Watch] for the key.
func (k mapKey) Watch(ctx context.Context) iter.Seq[Entry] { return k.m.watch(ctx, &k.key) }

// WatchBatches is [Map.WatchBatches] for the key.
func (k mapKey) WatchBatches(ctx context.Context) iter.Seq[[]Entry] {
	return k.m.watchBatches(ctx, &k.key)
}

// A mapWatcher is a call of Watch or WatchBatches. It has the keys whose values differ from those
// that it has returned.
type mapWatcher struct {
	pending list.List // Each element is an Entry with the value that the watcher last saw.
	places  map[string]*list.Element
	wake    chan struct{}
	only    *string // If this is set, the watcher ignores all other keys.
}

func (m *Map) subscribe(only *string) *mapWatcher {
	w := &mapWatcher{places: make(map[string]*list.Element), wake: make(chan struct{}, 1), only: only}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.watchers[w] = struct{}{}
	if only != nil {
		value, _ := m.Get(*only)
		w.add(*only, nil, value)
		return w
	}
	for key, value := range m.All() {
		w.add(key, nil, value)
	}
	return w
}

func (m *Map) unsubscribe(w *mapWatcher) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.watchers, w)
}

func isSameValue(a, b []byte) bool { return (a == nil) == (b == nil) && bytes.Equal(a, b) }

func (w *mapWatcher) add(key string, before, after []byte) {
	switch place := w.places[key]; {
	case place == nil && !isSameValue(before, after):
		w.places[key] = w.pending.PushBack(Entry{key, before})
		chans.Signal(w.wake)
	case place != nil && isSameValue(place.Value.(Entry).Value, after):
		w.remove(place)
	}
}

func (w *mapWatcher) remove(place *list.Element) (key string) {
	key = w.pending.Remove(place).(Entry).Key
	delete(w.places, key)
	return key
}

func (m *Map) take(w *mapWatcher) (e Entry, ok bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if w.pending.Len() == 0 {
		return e, false
	}
	return m.takeFirst(w), true
}

func (m *Map) takeAll(w *mapWatcher) []Entry {
	m.mu.Lock()
	defer m.mu.Unlock()
	batch := make([]Entry, w.pending.Len())
	for i := range batch {
		batch[i] = m.takeFirst(w)
	}
	return batch
}

// takeFirst returns the current entry of the first pending key. The mutex is held.
func (m *Map) takeFirst(w *mapWatcher) (e Entry) {
	e.Key = w.remove(w.pending.Front())
	e.Value, _ = m.Get(e.Key)
	return e
}
