package replica

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"time"

	"github.com/selkie-go/selkie/internal/sketch"
)

// An Entry is the value of a key in one of the maps. It never changes: a later one replaces it. It travels
// as
//
//	kind u8 | time u64 | writer u64 | length u8, map | length u8, key | 0 if deleted, else 1 and the value
type Entry struct {
	Map, Key string
	Value    []byte // nil if the key was deleted
	Stamp    Stamp
	// Written is the latest write that went into a merged value, whose Stamp is that of the last
	// deletion of its key. Its Writer is 0 if it comes from the files of release 0.2.
	Written Stamp

	sum     uint64        // a hash of the map, key, value and stamp
	place   uint64        // a hash of the map and key
	expires time.Duration // of a deletion, in the running time of the store; 0 if it has expired
	own     uint64        // the number of our latest write to the key; 0 if there was none
	// revision orders merged values with the same Written, for members without the merge function. It is
	// part of no hash.
	revision uint8
}

// IsMerged reports whether the entry is a value that was written with a merge function.
func (e *Entry) IsMerged() bool { return e.Written != Stamp{} }

// latest returns the stamp of the latest write.
func (e *Entry) latest() Stamp { return later(e.Stamp, e.Written) }

func later(a, b Stamp) Stamp {
	if a.Compare(b) < 0 {
		return b
	}
	return a
}

// isExpired reports whether the entry is a deletion that has had its time.
func (e *Entry) isExpired() bool { return e.Value == nil && e.expires == 0 }

// version is a hash of all that two copies of an entry have to agree on.
func (e *Entry) version() uint64 {
	if e.isExpired() {
		return mix(e.sum, 0, 1)
	}
	return mix(e.sum^mix(e.Written.Time, 0, e.Written.Writer), 0, 0)
}

// Own returns the number of our latest write to the key, or 0. See [Store.Writes].
func (e *Entry) Own() uint64 { return e.own }

// A Stamp orders the writes of a key. It is a hybrid logical clock: each member writes with a time
// above all that it has seen, so that a write after a read supersedes what was read, whatever the
// wall clocks say.
type Stamp struct {
	Time   uint64 // milliseconds of the wall clock, then a counter of 16 bits
	Writer uint64 // decides between two writes at the same time
}

const counterBits = 16

// timeOf returns the first stamp time of a moment.
func timeOf(t time.Time) uint64 { return uint64(max(t.UnixMilli(), 0)) << counterBits }

// Compare returns which stamp is later.
func (s Stamp) Compare(o Stamp) int {
	return cmp.Or(cmp.Compare(s.Time, o.Time), cmp.Compare(s.Writer, o.Writer))
}

// size returns the bytes that an entry counts as.
func (e *Entry) size() int { return Overhead + len(e.Map) + len(e.Key) + len(e.Value) }

// Append appends the entry as an item.
func (e *Entry) Append(b []byte) []byte { return e.append(b, itemEntry) }

func (e *Entry) append(b []byte, kind byte) []byte {
	b = binary.BigEndian.AppendUint64(append(b, kind), e.Stamp.Time)
	b = binary.BigEndian.AppendUint64(b, e.Stamp.Writer)
	b = append(append(b, byte(len(e.Map))), e.Map...)
	b = append(append(b, byte(len(e.Key))), e.Key...)
	if e.Value == nil {
		return append(b, 0)
	}
	return append(append(b, 1), e.Value...)
}

// entryHead is how many bytes an entry takes besides its map, key and value.
const entryHead = 1 + 8 + 8 + 1 + 1 + 1

// readEntry reads what append wrote.
func readEntry(item []byte, maxValue int) (*Entry, error) {
	if len(item) < entryHead {
		return nil, ErrMalformed
	}
	e := &Entry{Stamp: Stamp{binary.BigEndian.Uint64(item[1:]), binary.BigEndian.Uint64(item[9:])}}
	name, rest := cutShort(item[1+8+8:])
	key, rest := cutShort(rest)
	if len(rest) == 0 || rest[0] > 1 || rest[0] == 0 && len(rest) > 1 || len(rest)-1 > maxValue {
		return nil, ErrMalformed
	}
	if e.Map, e.Key = string(name), string(key); rest[0] == 1 {
		e.Value = append([]byte{}, rest[1:]...)
	}
	e.sign()
	return e, nil
}

// sign computes the hashes. All members compute the same.
func (e *Entry) sign() {
	var memory [256]byte
	item := e.append(memory[:0], 0)
	e.sum = sketch.Key{}.Symbol(item)
	e.place = sketch.Key{}.Symbol(item[1+8+8 : len(item)-len(e.Value)-1])
}

// cutShort cuts off bytes that have their length in a byte before them. If b is too short, there is
// no rest.
func cutShort(b []byte) (head, rest []byte) {
	if len(b) == 0 || len(b) < 1+int(b[0]) {
		return nil, nil
	}
	n := 1 + int(b[0])
	return b[1:n], b[n:]
}

// String returns the entry as one line.
func (e *Entry) String() string {
	if e.Value == nil {
		return fmt.Sprintf("%s/%s deleted at %x", e.Map, e.Key, e.Stamp.Time)
	}
	return fmt.Sprintf("%s/%s=%.40q at %x", e.Map, e.Key, e.Value, e.Stamp.Time)
}

// WriterAt returns the number that identifies the member at an address in the stamps of its entries.
func WriterAt(address string) uint64 {
	h := fnv.New64a()
	h.Write([]byte(address))
	return h.Sum64()
}
