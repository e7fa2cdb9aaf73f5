package insight

import "sync"

// A Batch has entries of a map for a stream of the API. E is selkie.Entry.
type Batch[E any] struct {
	Entries  []E
	IsShared bool // Other streams may have the same batch, which has a limited size.

	once    sync.Once
	encoded []byte
}

// Encoded returns what encode makes of the entries. Only the first caller's function is called, and
// nobody may change the result.
func (b *Batch[E]) Encoded(encode func([]E) []byte) []byte {
	b.once.Do(func() { b.encoded = encode(b.Entries) })
	return b.encoded
}
