package selkie

import (
	"bytes"
	"container/list"
	"context"
	"iter"

	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/replica"
)

// Watch returns first every entry, and then every change, until ctx ends or the node is closed. It never
// delays the node: of a key that changes faster than the loop body runs, some values are left out, but
// never the last one. Each entry differs from the one before it for its key.
func (m *Map) Watch(ctx context.Context) iter.Seq[Entry] {
	return func(yield func(Entry) bool) {
		w := m.subscribe()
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

// A mapWatcher is a call of Watch. It has the keys whose values differ from those that it has returned.
type mapWatcher struct {
	pending list.List // of Entry, with the value that it has returned
	places  map[string]*list.Element
	wake    chan struct{}
}

func (m *Map) subscribe() *mapWatcher {
	w := &mapWatcher{places: make(map[string]*list.Element), wake: make(chan struct{}, 1)}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.watchers[w] = struct{}{}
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
		loop.Signal(w.wake)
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
	e.Key = w.remove(w.pending.Front())
	e.Value, _ = m.Get(e.Key)
	return e, true
}

// change applies a new entry and notifies watchers.
func (m *Map) change(e *replica.Entry) {
	m.mu.Lock()
	defer m.mu.Unlock()
	before, _ := m.Get(e.Key)
	if e.Value == nil {
		m.entries.Delete(e.Key)
	} else {
		m.entries.Store(e.Key, e)
	}
	for w := range m.watchers {
		w.add(e.Key, before, e.Value)
	}
}
