package selkie

import (
	"encoding/binary"
	"fmt"
	"iter"
	"maps"
	"slices"

	"github.com/selkie-go/selkie/swim"
)

// MaxMetadata is the most bytes that the name and tags of a member may take together when encoded.
// Each string takes up to 3 bytes more than its length.
const MaxMetadata = 64 << 10

// Name returns the name from the [Config] of the member. It is empty if there is none.
//
// A member is listed when its name and tags are known. If that takes more than a second, it is listed
// without them, and an [EventUpdated] follows.
func (m Member) Name() string {
	name, _, _ := m.metadata.split()
	return name
}

// Tag returns the value of one tag of the member. The time it takes grows with the number of tags.
func (m Member) Tag(key string) (value string, ok bool) {
	for _, _, rest := m.metadata.split(); len(rest) > 0; {
		var k string
		k, rest, _ = cutString(rest)
		if value, rest, _ = cutString(rest); k == key {
			return value, true
		}
		if k > key {
			break
		}
	}
	return "", false
}

// Tags returns the tags of the member, sorted by key.
func (m Member) Tags() iter.Seq2[string, string] {
	return func(yield func(string, string) bool) {
		var key, value string
		for _, _, rest := m.metadata.split(); len(rest) > 0; {
			key, rest, _ = cutString(rest)
			if value, rest, _ = cutString(rest); !yield(key, value) {
				return
			}
		}
	}
}

// metadata is the name, keys and tags of a member. It stays encoded, because many small strings take many
// times the memory:
//
//	name | ids of the keys that the member accepts, of which the first one encrypts | (key | value) …
//
// Each of these has its length before it as a uvarint. Tags are sorted by key.
type metadata string

// noMetadata has no name, key or tag.
const noMetadata metadata = "\x00\x00"

// maxEncodedMetadata is the most bytes of metadata.
const maxEncodedMetadata = MaxMetadata + 2 + 255*len(KeyID{})

func newMetadata(name string, keys []KeyID, tags map[string]string) metadata {
	var ids []byte
	for _, id := range keys {
		ids = append(ids, id[:]...)
	}
	b := appendString(appendString(nil, name), string(ids))
	for _, key := range slices.Sorted(maps.Keys(tags)) {
		b = appendString(appendString(b, key), tags[key])
	}
	return metadata(b)
}

func (m metadata) split() (name, keys, tags string) {
	name, rest, _ := cutString(string(m))
	keys, tags, _ = cutString(rest)
	return name, keys, tags
}

// size returns the bytes that count against [MaxMetadata].
func (m metadata) size() int {
	_, keys, _ := m.split()
	return len(m) - len(keys)
}

// isMetadata reports whether newMetadata can have returned a value.
func isMetadata(value string) bool {
	_, rest, _ := cutString(value)
	keys, rest, ok := cutString(rest)
	for last, first := "", true; ok && len(rest) > 0; first = false {
		var key string
		key, rest, _ = cutString(rest)
		_, rest, ok = cutString(rest)
		ok, last = ok && (first || key > last), key
	}
	return ok && len(keys)%len(KeyID{}) == 0 && len(value) <= maxEncodedMetadata
}

// A sizeError says by how much something is too big. It wraps [swim.ErrTooBig], whose text is
// about packets.
type sizeError struct {
	what       string // with its verb
	size, most int
}

func (e *sizeError) Error() string {
	return fmt.Sprintf("selkie: %s %d bytes, at most %d are allowed", e.what, e.size, e.most)
}

func (e *sizeError) Unwrap() error { return swim.ErrTooBig }

func appendString(b []byte, s string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

// cutString cuts off a string that has its length before it.
func cutString(b string) (s, rest string, ok bool) {
	length, size := readUvarint(b)
	if size <= 0 || length > uint64(len(b)-size) {
		return "", "", false
	}
	b = b[size:]
	return b[:length], b[length:], true
}

// readUvarint is binary.Uvarint for a string.
func readUvarint(s string) (v uint64, size int) {
	if len(s) > 0 && s[0] < 0x80 {
		return uint64(s[0]), 1
	}
	var b [binary.MaxVarintLen64]byte
	return binary.Uvarint(b[:copy(b[:], s)])
}
