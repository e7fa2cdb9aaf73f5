package replica

import (
	"cmp"
	"encoding/binary"
	"iter"
	"slices"
	"time"
)

// A snapshot is the field "maps" of a saved state:
//
//	when we last met another member, in milliseconds u64 | items
//
// Release 0.2 saved entries and metadata there. Entries are now saved as records.
const snapshotHead = 8

// Import merges the entries of a snapshot, whatever the clock says. It returns an error if some are
// damaged, and takes the others all the same.
func (s *Store) Import(now time.Time, snapshot []byte) (count int, first error) {
	for item := range snapshotItems(snapshot) {
		if IsMetadata(item) {
			continue
		}
		e, err := readEntry(item, MaxValue)
		if err == nil {
			count++
			_, err = s.take(now, s.complete(now, e))
		}
		first = cmp.Or(first, err)
	}
	if count > 0 {
		met := binary.BigEndian.Uint64(snapshot) << counterBits
		s.past.met = max(s.past.met, met)
		s.past.inherit(history{since: met})
		s.past.noteLoaded()
	}
	return count, first
}

// complete adds what the format of a snapshot lacks, as if the entry was written now.
func (s *Store) complete(now time.Time, e *Entry) *Entry {
	switch ours := s.Get(e.Map, e.Key); {
	case e.Value != nil && s.Merge[e.Map] != nil:
		e.Written = Stamp{Time: s.time(now)}
	case e.Value != nil && ours != nil && ours.Stamp == e.Stamp: // it may be a merged value that is older or newer
		e.Written = ours.Written
	case e.Value == nil && (s.past.forgotten == 0 || e.Stamp.Time > s.past.forgotten):
		e.expires = s.past.ran + Remembered
	}
	return e
}

// A snapshot is taken after each change of a member, so its size is limited.
const (
	// maxSmall is the size up to which a value is always in a snapshot.
	maxSmall = 1 << 10
	// largeBudget is the most bytes that the larger values take together.
	largeBudget = 1 << 20
)

// A Priority decides which large values get into a snapshot. Lower numbers go first.
type Priority uint8

// Essential is the priority of a value that is saved in addition to the budget.
const Essential Priority = 0

// Snapshot returns the metadata as [Metadata.Restore] takes it. It has all small values, and the
// large ones in the order of their priorities, as far as they fit into a budget.
func (m *Metadata) Snapshot(priorityOf func(owner string) Priority) []byte {
	owners := m.ownersToSave(priorityOf)
	if len(owners) == 0 {
		return nil
	}
	slices.Sort(owners)
	snapshot := make([]byte, snapshotHead)
	for _, owner := range owners {
		snapshot = AppendItem(snapshot, m.item(owner))
	}
	return snapshot
}

func (m *Metadata) ownersToSave(priorityOf func(owner string) Priority) (owners []string) {
	type largeValue struct {
		owner    string
		size     int
		priority Priority
	}
	var large []largeValue
	for owner := range m.Owners() {
		size := len(m.Get(owner))
		switch {
		case owner == m.self:
		case size <= maxSmall:
			owners = append(owners, owner)
		default:
			large = append(large, largeValue{owner, size, priorityOf(owner)})
		}
	}
	// Among equals the smaller values go first, so that the most members fit.
	slices.SortFunc(large, func(a, b largeValue) int {
		return cmp.Or(cmp.Compare(a.priority, b.priority), cmp.Compare(a.size, b.size), cmp.Compare(a.owner, b.owner))
	})
	room := largeBudget
	for _, value := range large {
		if value.priority == Essential {
			owners = append(owners, value.owner)
		} else if value.size <= room {
			room -= value.size
			owners = append(owners, value.owner)
		}
	}
	return owners
}

// Restore takes the expected metadata of a snapshot. It returns an error if some is damaged, and takes the
// rest all the same.
func (m *Metadata) Restore(snapshot []byte) (first error) {
	for item := range snapshotItems(snapshot) {
		if len(item) == 0 {
			return ErrMalformed
		}
		if item[0] == itemMetadata {
			first = cmp.Or(first, m.take(item))
		}
	}
	return first
}

func snapshotItems(snapshot []byte) iter.Seq[[]byte] {
	if len(snapshot) > 0 && len(snapshot) < snapshotHead {
		return func(yield func([]byte) bool) { yield(nil) }
	}
	return Items(snapshot[min(snapshotHead, len(snapshot)):])
}

// Items returns the items that AppendItem put together. The last one is empty if they are damaged.
func Items(b []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for rest := b; len(rest) > 0; {
			length, size := binary.Uvarint(rest)
			if size <= 0 || length > uint64(len(rest)-size) {
				yield(nil)
				return
			}
			if rest = rest[size:]; !yield(rest[:length]) {
				return
			}
			rest = rest[length:]
		}
	}
}

// AppendItem appends an item to others, with its length before it.
func AppendItem(b, item []byte) []byte {
	return append(binary.AppendUvarint(b, uint64(len(item))), item...)
}
