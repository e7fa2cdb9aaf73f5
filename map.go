package selkie

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/selkie-go/selkie/internal/replica"
	"github.com/selkie-go/selkie/swim"
)

// A Map has keys and values that all members share, such as settings or lists of services. Each member
// has a copy, so reading takes no lock and no network. A write is visible here at once, and at the
// other members in well under a second. Members that join later get all entries.
//
// Any member may write any key, and the later write wins. A write always supersedes the value that its
// writer has read, whatever the clocks are. If two members write at the same time, or on two sides of
// a partition, both succeed, and in the end all members have the same one of the two values. So a map
// cannot be a lock or elect a leader; use a system for consensus for these.
//
// An entry stays when its writer is gone. What should vanish with a member, such as the address of a
// service, belongs into its tags.
//
// A map exists as long as any member runs. With [Config.DataDir] it survives a restart of all members.
// Deletions are remembered for three days. A member that was alone for longer drops its copy and takes
// that of the others.
type Map struct {
	maps    *shared
	name    string
	entries sync.Map // of *replica.Entry by their keys, without deleted ones

	mu       sync.Mutex
	watchers map[*mapWatcher]struct{}
}

// An Entry is a key of a [Map], and its value.
type Entry struct {
	Key   string
	Value []byte // nil if the key was deleted; must not be changed
}

// Map returns the map with a name. All members that use the name share it.
func (n *Node) Map(name string) *Map {
	var m *Map
	find := func() { m = n.shared.find(name) }
	if n.do(find) != nil {
		find() // the loop has ended, so the state does not change
	}
	return m
}

// Get returns the value of a key. It must not be changed. Get takes no lock, and neither waits for the
// network nor for writes.
func (m *Map) Get(key string) (value []byte, ok bool) {
	e, ok := m.entries.Load(key)
	if !ok {
		return nil, false
	}
	return e.(*replica.Entry).Value, true
}

// All returns all keys and their values, sorted by key.
func (m *Map) All() iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		for _, key := range m.keys() {
			if value, ok := m.Get(key); ok && !yield(key, value) {
				return
			}
		}
	}
}

func (m *Map) keys() (keys []string) {
	m.entries.Range(func(key, _ any) bool {
		keys = append(keys, key.(string))
		return true
	})
	slices.Sort(keys)
	return keys
}

// Set writes a value. The other members get it within a second.
//
// The name of the map and the key may have 255 bytes each, and a value 64 KiB. Values of up to about 1
// kB spread fastest. All maps together may have 64 MiB, of which one member may write a quarter. An
// entry counts as 64 bytes more than its content. A member may write 2,000 times a second, and 10,000
// times at once.
//
// Beyond a limit nothing changes, and the error wraps [swim.ErrTooBig] or [swim.ErrFull]. With
// [WireFoca], which has no maps, it is errors.ErrUnsupported.
func (m *Map) Set(key string, value []byte) error {
	return m.write(func(now time.Time) ([]byte, error) {
		return m.maps.store.Set(now, m.name, key, bytes.Clone(value))
	})
}

// Delete deletes a key. Errors are those of Set.
func (m *Map) Delete(key string) error {
	return m.write(func(now time.Time) ([]byte, error) { return m.maps.store.Delete(now, m.name, key) })
}

// write writes to the store and sends the entry to the others.
func (m *Map) write(do func(now time.Time) (change []byte, err error)) error {
	if m.maps.wire.Foreign() {
		return errForeign
	}
	return m.maps.try(func() error {
		change, err := do(time.Now())
		if err != nil {
			return &mapError{m.name, err}
		}
		if change == nil {
			return nil
		}
		if _, err := m.maps.core.AddBroadcast(change, m.maps.out); err != nil {
			m.maps.log.Debug("change of a map not broadcast: others will find it", "error", err)
		}
		return nil
	})
}

// A mapError is why a write to a map was refused.
type mapError struct {
	name  string
	cause error // of package replica
}

func (e *mapError) Error() string { return fmt.Sprintf("selkie: map %q: %v", e.name, e.cause) }

func (e *mapError) Unwrap() error {
	if errors.Is(e.cause, replica.ErrTooBig) {
		return swim.ErrTooBig
	}
	return swim.ErrFull
}

// Watch returns first every entry, and then every change, until ctx ends or the node is closed. It never
// delays the node: of a key that changes faster than the loop body runs, some values are left out, but
// never the last one.
func (m *Map) Watch(ctx context.Context) iter.Seq[Entry] {
	return func(yield func(Entry) bool) {
		w := m.subscribe()
		defer m.unsubscribe(w)
		watch(ctx, m.maps.loop, w.wake, func() []string { return m.take(w) }, func(key string) bool {
			value, _ := m.Get(key)
			return yield(Entry{key, value})
		})
	}
}

// A mapWatcher is a call of Watch.
type mapWatcher struct {
	pending []string        // keys that have changed
	has     map[string]bool // those that are pending
	wake    chan struct{}
}

func (m *Map) subscribe() *mapWatcher {
	w := &mapWatcher{has: make(map[string]bool), wake: make(chan struct{}, 1)}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.watchers[w] = struct{}{}
	for _, key := range m.keys() {
		w.add(key)
	}
	return w
}

func (m *Map) unsubscribe(w *mapWatcher) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.watchers, w)
}

func (w *mapWatcher) add(key string) {
	if !w.has[key] {
		w.has[key] = true
		w.pending = append(w.pending, key)
	}
}

func (m *Map) take(w *mapWatcher) []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	keys := w.pending
	w.pending = nil
	clear(w.has)
	return keys
}

// change applies a new entry and notifies watchers.
func (m *Map) change(e *replica.Entry) {
	if e.Value == nil {
		m.entries.Delete(e.Key)
	} else {
		m.entries.Store(e.Key, e)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for w := range m.watchers {
		w.add(e.Key)
		signal(w.wake)
	}
}
