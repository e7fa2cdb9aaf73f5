package presence

import (
	"bytes"
	"cmp"
	"net/netip"
	"slices"

	"github.com/selkie-go/selkie"
)

// A record is an entry, or with a nil value the deletion of one.
type record struct {
	key   string
	value []byte
	// version is the number of the change in our journal, or the version that a replica reached
	// with it. It is zero if the journal has a later record for the key, or if a full resync has
	// not confirmed the record yet.
	version uint64
}

// copyValue returns a copy that is never nil, and to which a reader can append safely.
func copyValue(value []byte) []byte { return append(make([]byte, 0, len(value)), value...) }

// content returns the value of an entry, and nil for a deletion or a nil record.
func (r *record) content() []byte {
	if r == nil {
		return nil
	}
	return r.value
}

// size returns how much a record counts towards the limits.
func (r *record) size() int {
	if r.content() == nil {
		return 0
	}
	return len(r.key) + len(r.value) + entryOverhead
}

// A share has the entries of one member. Only a [view] changes them.
type share struct {
	member  selkie.Member
	entries map[string]*record
	index   keyIndex // The index is empty unless the view is indexed.
	size    int
	isShown bool
}

// A view applies changes to each member's entries, tracks their total size, and notifies watchers
// of visible changes.
type view struct {
	size      int
	watchers  []*watcher
	isIndexed bool // The program has called WithPrefix.
}

// put stores or deletes an entry, and returns the record that it replaces.
func (v *view) put(s *share, next *record) (old *record) {
	if s.entries == nil {
		s.entries = make(map[string]*record)
	}
	old = s.entries[next.key]
	if next.value == nil {
		delete(s.entries, next.key)
	} else {
		s.entries[next.key] = next
	}
	switch {
	case v.isIndexed && old == nil && next.value != nil:
		s.index.add(next.key)
	case v.isIndexed && old != nil && next.value == nil:
		s.index.remove(next.key)
	}
	growth := next.size() - old.size()
	s.size += growth
	v.size += growth
	if s.isShown {
		for _, w := range v.watchers {
			w.note(Entry{s.member, next.key, next.value}, old.content())
		}
	}
	return old
}

func (v *view) show(s *share, isShown bool) {
	if s.isShown == isShown {
		return
	}
	s.isShown = isShown
	for _, w := range v.watchers {
		w.noteAll(s)
	}
}

// clear hides a share and drops its entries.
func (v *view) clear(s *share) {
	v.show(s, false)
	v.size -= s.size
	s.entries = nil
	s.index = keyIndex{}
	s.size = 0
}

// A place identifies an entry.
type place struct {
	member netip.AddrPort
	key    string
}

// A change is the present state of an entry, and the value that a watcher last reported.
type change struct {
	Entry
	reported []byte
}

// A watcher collects the differences between the table and what one call of Watch has reported. A
// change that is undone leaves no trace, so the differences never outnumber the reported and
// current entries combined.
type watcher struct {
	changes map[place]change
	wake    chan struct{}
}

func (w *watcher) note(now Entry, before []byte) {
	at := place{now.Member.Addr(), now.Key}
	if earlier, ok := w.changes[at]; ok {
		before = earlier.reported
	}
	if (before == nil) == (now.Value == nil) && bytes.Equal(before, now.Value) {
		delete(w.changes, at)
		return
	}
	w.changes[at] = change{now, before}
	signal(w.wake)
}

// noteAll records that all of one member's entries have appeared or vanished.
func (w *watcher) noteAll(s *share) {
	for _, r := range s.entries {
		if s.isShown {
			w.note(Entry{s.member, r.key, r.value}, nil)
		} else {
			w.note(Entry{s.member, r.key, nil}, r.value)
		}
	}
}

func sortEntries(entries []Entry) []Entry {
	slices.SortFunc(entries, func(a, b Entry) int {
		if a.Key != b.Key {
			return cmp.Compare(a.Key, b.Key)
		}
		return a.Member.Addr().Compare(b.Member.Addr())
	})
	return entries
}
