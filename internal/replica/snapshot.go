package replica

import (
	"cmp"
	"encoding/binary"
	"iter"
	"slices"
	"time"
)

// A Snapshot is a store at one moment. It never changes.
type Snapshot struct {
	met      time.Time
	entries  []*Entry
	metadata []byte // items
}

// Snapshot returns the store as it is now.
func (s *Store) Snapshot() Snapshot {
	return Snapshot{s.exchange.met, slices.Collect(s.Entries()), s.Metadata.saved()}
}

// Encode returns the snapshot as [Store.Restore] takes it.
func (s Snapshot) Encode() []byte {
	if len(s.entries)+len(s.metadata) == 0 {
		return nil
	}
	met := uint64(0)
	if !s.met.IsZero() {
		met = uint64(s.met.UnixMilli())
	}
	b := binary.BigEndian.AppendUint64(nil, met)
	for _, e := range s.entries {
		b = AppendItem(b, e.Append(nil))
	}
	return append(b, s.metadata...)
}

// Restore takes the entries of an earlier process. It returns an error if some are damaged, and takes
// the others all the same. Of the metadata it takes what is expected.
func (s *Store) Restore(now time.Time, snapshot []byte) error {
	if len(snapshot) == 0 {
		return nil
	}
	if len(snapshot) < 8 {
		return ErrMalformed
	}
	if met := binary.BigEndian.Uint64(snapshot); met > 0 {
		s.exchange.met = time.UnixMilli(int64(met))
		s.exchange.since = s.exchange.met
	}
	return s.Take(now, snapshot[8:])
}

// Take takes entries that AppendItem put together. It returns the first error, and takes the others all the
// same, as far as they can be read.
func (s *Store) Take(now time.Time, items []byte) (first error) {
	for item := range Items(items) {
		first = cmp.Or(first, s.takeItem(now, item))
	}
	return first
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
