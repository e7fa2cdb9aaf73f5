package mapstore

import (
	"bytes"
	"container/list"
	"slices"

	"github.com/selkie-go/selkie/internal/chans"
	"github.com/selkie-go/selkie/internal/insight"
)

// A watcher is a call of Watch or WatchBatches. It has the keys whose values differ from those
// that it has returned.
type watcher struct {
	// unseen has the keys of the snapshot that Watch has yet to return, before all others. Only
	// the watcher's own goroutine uses it.
	unseen   []string
	isBehind bool      // The last batch of takeFew was full. This too belongs to the watcher's goroutine.
	pending  list.List // Each element is an Entry with the value that the watcher last saw.
	places   map[string]*list.Element
	hasGrown bool // places has had more than maxIdlePlaces keys.
	wake     chan struct{}
	only     *string // If this is set, the watcher ignores all other keys.
}

// maxIdlePlaces is for how many keys a watcher keeps room once it has caught up. A Go map never
// shrinks.
const maxIdlePlaces = 64

func newWatcher(only *string) *watcher {
	return &watcher{places: make(map[string]*list.Element), wake: make(chan struct{}, 1), only: only}
}

// subscribeWithKeys adds a watcher that returns the present entries one by one.
func (m *Map) subscribeWithKeys(w *watcher) {
	m.mu.Lock()
	m.watchers[w] = struct{}{}
	if w.only == nil {
		w.unseen = m.keys()
	} else {
		w.unseen = []string{*w.only}
	}
	m.mu.Unlock()
	slices.Sort(w.unseen) // Writers need not wait for this.
}

// subscribeWithSnapshot adds a watcher, and returns the entries of that moment, sorted by key.
func (m *Map) subscribeWithSnapshot[E EntryType](w *watcher) []E {
	snapshot := []E{}
	m.mu.Lock()
	m.watchers[w] = struct{}{}
	if w.only == nil {
		snapshot = m.list[E]()
	} else if value, ok := m.Get(*w.only); ok {
		snapshot = append(snapshot, E{Key: *w.only, Value: value})
	}
	m.mu.Unlock()
	return sortedByKey(snapshot)
}

func (m *Map) unsubscribe(w *watcher) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.watchers, w)
	m.unfollow(w)
}

func isSameValue(a, b []byte) bool { return (a == nil) == (b == nil) && bytes.Equal(a, b) }

func (w *watcher) add(key string, before, after []byte) {
	switch place := w.places[key]; {
	case place == nil && !isSameValue(before, after):
		w.places[key] = w.pending.PushBack(insight.Entry{Key: key, Value: before})
		w.hasGrown = w.hasGrown || len(w.places) > maxIdlePlaces
		chans.Signal(w.wake)
	case place != nil && isSameValue(place.Value.(insight.Entry).Value, after):
		w.remove(place)
	}
}

func (w *watcher) remove(place *list.Element) (key string) {
	key = w.pending.Remove(place).(insight.Entry).Key
	delete(w.places, key)
	if w.hasGrown && len(w.places) == 0 {
		w.places = make(map[string]*list.Element)
		w.hasGrown = false
	}
	return key
}

// takeUnseen returns the next key of the snapshot. The watcher gets its present value, so earlier
// changes no longer count.
func (w *watcher) takeUnseen() string {
	key := w.unseen[0]
	w.unseen = w.unseen[1:]
	if len(w.unseen) == 0 {
		w.unseen = nil // An empty slice would keep its array.
	}
	if place := w.places[key]; place != nil {
		w.remove(place)
	}
	return key
}

// take fills an empty slice with up to most of the next entries of a watcher.
func (m *Map) take(w *watcher, run []insight.Entry, most int) []insight.Entry {
	m.mu.Lock()
	defer m.mu.Unlock()
	for len(run) < most && len(w.unseen) > 0 {
		key := w.takeUnseen()
		if value, exists := m.Get(key); exists {
			run = append(run, insight.Entry{Key: key, Value: value})
		}
	}
	for len(run) < most && w.pending.Len() > 0 {
		run = append(run, m.takeFirst(w))
	}
	return run
}

func (m *Map) takeAll[E EntryType](w *watcher) []E {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.takePending[E](w)
}

// takePending returns the current entries of all pending keys. The mutex is held.
func (m *Map) takePending[E EntryType](w *watcher) []E {
	entries := make([]E, w.pending.Len())
	for i := range entries {
		entries[i] = E(m.takeFirst(w))
	}
	return entries
}

// takeFirst returns the current entry of the first pending key. The mutex is held.
func (m *Map) takeFirst(w *watcher) (e insight.Entry) {
	e.Key = w.remove(w.pending.Front())
	e.Value, _ = m.Get(e.Key)
	return e
}
