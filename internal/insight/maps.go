package insight

import (
	"context"
	"iter"
	"sync"
)

// A Map is the node's copy of a map, as the API reads it.
type Map interface {
	// Get returns the value of a key, whose bytes must not be changed.
	Get(key string) (value []byte, ok bool)
	// Keys returns the keys in any order, and their current number. It neither copies nor locks
	// the map.
	Keys() (keys iter.Seq[string], size int)
	// Entries returns the entries, sorted by key. They share their values with the map.
	Entries() []Entry
	// Watches returns the watches of one key, or of all if only is nil.
	Watches(only *string) Watches
}

// Watches has the methods of a selkie.Map with the same names. They return one or more batches at
// a time.
type Watches interface {
	Watch(ctx context.Context) iter.Seq[[]*Batch]
	WatchBatches(ctx context.Context) iter.Seq[[]*Batch]
}

// An Entry is a key of a map and its value. It converts to a selkie.Entry.
type Entry struct {
	Key   string
	Value []byte // Value is nil if the key was deleted.
}

// A Batch has entries of a map for a stream of the API.
type Batch struct {
	Entries  []Entry
	IsShared bool // Other streams may have the same batch, which has a limited size.
	// MayContinue says that another batch follows at once, though perhaps an empty one.
	MayContinue bool

	encodings [numForms]struct {
		once sync.Once
		text []byte
	}
}

// A Form is a way in which a stream shows a batch.
type Form int

// These are the forms of a batch.
const (
	AsOneLine Form = iota
	AsLinePerEntry
	numForms
)

// Encoded returns what encode makes of the entries. For each form, only the first caller's function
// is called, and nobody may change the result.
func (b *Batch) Encoded(form Form, encode func([]Entry) []byte) []byte {
	encoding := &b.encodings[form]
	encoding.once.Do(func() { encoding.text = encode(b.Entries) })
	return encoding.text
}
