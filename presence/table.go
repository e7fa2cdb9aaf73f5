package presence

import (
	"bytes"
	"context"
	"fmt"
	"iter"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"github.com/selkie-go/selkie"
)

// These limits are in bytes. An entry counts as its key, its value and entryOverhead.
const (
	maxKey        = 255
	maxValue      = 16 << 10
	entryOverhead = 64
)

// limits are the sizes of a table, in bytes.
type limits struct {
	own     int // Set keeps this member's entries within this size.
	all     int // Set does not let the table grow beyond this size.
	ceiling int // Entries of other members are refused beyond this size, which allows for both sides of a partition.
}

var defaultLimits = limits{own: 16 << 20, all: 256 << 20, ceiling: 512 << 20}

type limitError struct {
	kind    error
	subject string
	bytes   int
}

func (e limitError) Error() string {
	return fmt.Sprintf("presence: %s may have at most %d bytes", e.subject, e.bytes)
}

func (e limitError) Unwrap() error { return e.kind }

// A Table has the entries of all active members that have opened it. Its methods may be called from
// any goroutine.
type Table struct {
	node   *selkie.Node
	topic  *selkie.Topic
	limits limits
	ctx    context.Context // The context ends when the node is closed.

	unannounced   chan struct{} // A signal wakes the goroutine that broadcasts our changes.
	smallRequests slots
	largeRequests slots
	indexing      sync.Once

	mu       sync.RWMutex
	view     view
	own      *share
	journal  journal
	pacer    pacer
	replicas map[netip.AddrPort]*replica
	counters Stats
}

// An Entry is a key and its value at one member.
type Entry struct {
	Member selkie.Member
	Key    string
	// Value must not be changed. It is nil only if [Table.Watch] reports that the entry is gone.
	Value []byte
}

// Stats are the sizes and counters of a [Table].
type Stats struct {
	// Entries is the number of entries that [Table.All] returns.
	Entries int
	// Bytes is the size of the table as the limits of [Table.Set] count it, and OwnBytes is this
	// member's part of it.
	Bytes, OwnBytes int
	// Copies counts how often this member began to copy all entries of another one.
	Copies uint64
	// Malformed counts the messages that were dropped because they could not be read.
	Malformed uint64
}

type tableName struct {
	node *selkie.Node
	name string
}

// opened has the tables of all running nodes. Two tables with one name would take each other's
// messages.
var opened = struct {
	sync.Mutex
	tables map[tableName]*Table
}{tables: make(map[tableName]*Table)}

// Open returns the node's table with a name, which all members that open this name share. Opening
// it again returns the same table. It works until the node is closed, and needs no closing of its
// own. Use a few tables with fixed names, because a node has only 256 topics.
//
// Open does not wait for the entries of other members: see [Table.WaitReady]. The table takes the
// node's topic "presence:NAME", and the errors are those of [selkie.Topic.Broadcast].
func Open(node *selkie.Node, name string) (*Table, error) { return open(node, name, defaultLimits) }

func open(node *selkie.Node, name string, sizes limits) (*Table, error) {
	opened.Lock()
	defer opened.Unlock()
	id := tableName{node, name}
	if t := opened.tables[id]; t != nil {
		return t, nil
	}
	t := &Table{
		node:          node,
		topic:         node.Topic("presence:" + name),
		limits:        sizes,
		unannounced:   make(chan struct{}, 1),
		smallRequests: make(slots, maxSmallRequests),
		largeRequests: make(slots, maxLargeRequests),
		own:           &share{member: node.Self(), isShown: true},
		journal:       newJournal(),
		replicas:      make(map[netip.AddrPort]*replica),
	}
	// Announce the table to members that requested its entries before we opened it.
	err := t.topic.Broadcast(t.journal.notice().encode())
	if err != nil {
		return nil, fmt.Errorf("presence: cannot open the table %q: %w", name, err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	t.ctx = ctx
	opened.tables[id] = t
	go t.announce()
	go t.receive()
	go t.compareRegularly()
	go func() {
		t.followMembers()
		cancel()
		opened.Lock()
		defer opened.Unlock()
		delete(opened.tables, id)
	}()
	return t, nil
}

// Set adds or replaces an entry of this member. It copies the value, and does not wait for the
// network. Other members may skip a value that is soon replaced, but they get the last one.
//
// A key is limited to 255 bytes and a value to 16 KiB, or the error wraps [selkie.ErrTooBig]. The
// entries of one member are limited to 16 MiB and the table to 256 MiB, where an entry counts as 64
// bytes more than its key and value. A call that would grow either beyond that returns an error
// that wraps [selkie.ErrFull]. The other errors are [selkie.ErrLeft] and [selkie.ErrClosed]. After
// an error nothing has changed.
func (t *Table) Set(key string, value []byte) error {
	switch {
	case isDone(t.node.Done()):
		return selkie.ErrClosed
	case t.node.Self().State == selkie.Left:
		return fmt.Errorf("presence: %w", selkie.ErrLeft)
	case len(key) > maxKey:
		return limitError{selkie.ErrTooBig, "a key", maxKey}
	case len(value) > maxValue:
		return limitError{selkie.ErrTooBig, "a value", maxValue}
	}
	next := &record{key: strings.Clone(key), value: copyValue(value)} // The key may be a slice of a large string.
	t.mu.Lock()
	defer t.mu.Unlock()
	old := t.own.entries[key]
	growth := next.size() - old.size()
	switch {
	case old != nil && bytes.Equal(old.value, value):
		return nil
	case growth > 0 && t.own.size+growth > t.limits.own:
		return limitError{selkie.ErrFull, "the entries of one member", t.limits.own}
	case growth > 0 && t.view.size+growth > t.limits.all:
		return limitError{selkie.ErrFull, "the entries of all members", t.limits.all}
	}
	t.write(next)
	return nil
}

// Delete removes this member's entry with a key, if there is one. The entries of other members
// stay.
func (t *Table) Delete(key string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if old := t.own.entries[key]; old != nil {
		t.write(&record{key: old.key})
	}
}

// write changes an entry of this member. The mutex is held.
func (t *Table) write(next *record) {
	old := t.view.put(t.own, next)
	t.journal.add(next, old, len(t.own.entries))
	signal(t.unannounced)
}

// Get returns the entries with a key, one for each active member that has it, sorted by the
// members' addresses. It reads from memory, in a time that grows with the number of members. An
// empty result means that no active member has the key only if [Table.Ready] returns nil.
func (t *Table) Get(key string) []Entry {
	var found []Entry
	t.mu.RLock()
	for s := range t.shares {
		r := s.entries[key]
		if r == nil {
			continue
		}
		if member, ok := t.ownerOf(s); ok {
			found = append(found, Entry{member, r.key, r.value})
		}
	}
	t.mu.RUnlock()
	return sortEntries(found)
}

// All returns the entries of all active members, sorted by key and then by the member's address.
// Each range over it takes a snapshot, so the loop may change the table.
func (t *Table) All() iter.Seq[Entry] {
	return func(yield func(Entry) bool) { slices.Values(sortEntries(t.snapshot()))(yield) }
}

// WithPrefix returns the entries of [Table.All] whose keys begin with a prefix, such as "lobby/"
// for the users of one room. Its time grows with the number of members and of results, and hardly
// with the size of the table. The first call builds an index, which takes about 25 bytes for each
// entry from then on.
func (t *Table) WithPrefix(prefix string) iter.Seq[Entry] {
	return func(yield func(Entry) bool) {
		t.indexing.Do(t.buildIndex)
		slices.Values(sortEntries(t.findPrefix(prefix)))(yield)
	}
}

func (t *Table) buildIndex() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.view.isIndexed = true
	shares := []*share{t.own}
	for _, r := range t.replicas {
		shares = append(shares, &r.share)
	}
	for _, s := range shares {
		for key := range s.entries {
			s.index.add(key)
		}
	}
}

func (t *Table) findPrefix(prefix string) (found []Entry) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for s := range t.shares {
		member, isActive := t.ownerOf(s)
		for key := range s.index.from(prefix) {
			if !isActive || !strings.HasPrefix(key, prefix) {
				break
			}
			found = append(found, Entry{member, key, s.entries[key].value})
		}
	}
	return found
}

func (t *Table) snapshot() []Entry {
	t.mu.RLock()
	defer t.mu.RUnlock()
	all := make([]Entry, 0, t.count())
	for s := range t.shares {
		if member, ok := t.ownerOf(s); ok {
			for _, r := range s.entries {
				all = append(all, Entry{member, r.key, r.value})
			}
		}
	}
	return all
}

// Stats returns the sizes and counters. It does not look at the entries, so it is the cheap way to
// count them.
func (t *Table) Stats() Stats {
	t.mu.RLock()
	defer t.mu.RUnlock()
	stats := t.counters
	stats.Entries = t.count()
	stats.Bytes = t.view.size
	stats.OwnBytes = t.own.size
	return stats
}

// count returns the number of entries of active members. The mutex is held.
func (t *Table) count() (entries int) {
	for s := range t.shares {
		if _, ok := t.ownerOf(s); ok {
			entries += len(s.entries)
		}
	}
	return entries
}

// shares yields each member's set of entries, including our own, unless it is hidden from readers.
// The mutex is held.
func (t *Table) shares(yield func(*share) bool) {
	if t.own.isShown && !yield(t.own) {
		return
	}
	for _, r := range t.replicas {
		if r.isShown && !yield(&r.share) {
			return
		}
	}
}

// ownerOf returns the member of a share if it is active. It asks the node, so that a program that
// has seen a member go down finds none of its entries, even before the table has handled that
// event.
func (t *Table) ownerOf(s *share) (selkie.Member, bool) {
	member, ok := t.node.Member(s.member.Addr())
	return member, ok && member.State.Active()
}

// signal wakes the goroutine that waits on a channel with a buffer of one.
func signal(wake chan<- struct{}) {
	select {
	case wake <- struct{}{}:
	default:
	}
}

func isDone(done <-chan struct{}) bool {
	select {
	case <-done:
		return true
	default:
		return false
	}
}
