package mapstore

import (
	"iter"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/selkie-go/selkie/internal/insight"
	"github.com/selkie-go/selkie/internal/replica"
)

// A Map is the local copy of one map. It implements [insight.Map].
type Map struct {
	store   *Store
	name    string
	entries sync.Map     // of *replica.Entry by their keys, without deleted ones
	size    atomic.Int32 // size is the number of entries.

	mu       sync.Mutex
	watchers map[*watcher]struct{}
	feed     feed

	wrapOnce sync.Once
	wrapper  any
}

// An EntryType is [insight.Entry] or the Entry of the public API. A slice is built of the type that
// its caller needs, because converting it would copy it.
type EntryType interface {
	~struct {
		Key   string
		Value []byte
	}
}

// Wrapper returns the one value that stands for the map in the public API. The first call makes it
// with wrap, and later ones must ask for the same type.
func (m *Map) Wrapper[W any](wrap func(*Map) *W) *W {
	m.wrapOnce.Do(func() { m.wrapper = wrap(m) })
	return m.wrapper.(*W)
}

// Get returns the value of a key. It takes no lock.
func (m *Map) Get(key string) (value []byte, ok bool) {
	e, ok := m.entries.Load(key)
	if !ok {
		return nil, false
	}
	return slices.Clip(e.(*replica.Entry).Value), true // Readers share the value, so append has to copy it.
}

// All returns all keys and their values, sorted by key.
func (m *Map) All() iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		keys := m.keys()
		slices.Sort(keys)
		for _, key := range keys {
			if value, ok := m.Get(key); ok && !yield(key, value) {
				return
			}
		}
	}
}

// Keys returns the keys in any order, and their current number. It neither copies nor locks the
// map.
func (m *Map) Keys() (keys iter.Seq[string], size int) { return m.eachKey, int(m.size.Load()) }

// Entries returns the entries, sorted by key. They share their values with the map.
func (m *Map) Entries() []insight.Entry { return sortedByKey(m.list[insight.Entry]()) }

// keys returns the keys in any order.
func (m *Map) keys() []string {
	return slices.AppendSeq(make([]string, 0, m.size.Load()), m.eachKey)
}

// eachKey yields the keys in any order.
func (m *Map) eachKey(yield func(string) bool) {
	m.entries.Range(func(key, _ any) bool { return yield(key.(string)) })
}

// list returns the entries in any order. They share their values with the map.
func (m *Map) list[E EntryType]() []E {
	entries := make([]E, 0, m.size.Load())
	for _, stored := range m.entries.Range {
		e := stored.(*replica.Entry)
		entries = append(entries, E{Key: e.Key, Value: slices.Clip(e.Value)})
	}
	return entries
}

func sortedByKey[E EntryType](entries []E) []E {
	slices.SortFunc(entries, func(a, b E) int {
		return strings.Compare(insight.Entry(a).Key, insight.Entry(b).Key)
	})
	return entries
}

// change applies a new entry, notifies watchers, and returns the number of keys.
func (m *Map) change(e *replica.Entry) (size int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	before, existed := m.Get(e.Key)
	if existed {
		m.size.Add(-1)
	}
	if e.Value == nil {
		m.entries.Delete(e.Key)
	} else {
		m.size.Add(1)
		m.entries.Store(e.Key, e)
	}
	for w := range m.watchers {
		if w.only == nil || *w.only == e.Key {
			w.add(e.Key, before, e.Value)
		}
	}
	return int(m.size.Load())
}
