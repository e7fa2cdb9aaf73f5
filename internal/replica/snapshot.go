package replica

import (
	"cmp"
	"encoding/binary"
	"iter"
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

// Snapshot returns the metadata as [Metadata.Restore] takes it.
func (m *Metadata) Snapshot() []byte {
	items := m.saved()
	if items == nil {
		return nil
	}
	return append(make([]byte, snapshotHead), items...)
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
