package metadata

import (
	"encoding/binary"
	"iter"
	"maps"
	"slices"

	"github.com/selkie-go/selkie/internal/servicetag"
	"github.com/selkie-go/selkie/transport/sealed"
)

// Encoded is the name, keys and tags of a member. It stays encoded, because many small strings take
// many times the memory:
//
//	name | ids of the keys that the member accepts, of which the first one encrypts | (key | value) …
//
// Each of these has its length before it as a uvarint. Tags are sorted by key.
type Encoded string

// noMetadata has no name, key or tag.
const noMetadata Encoded = "\x00\x00"

// MaxSize is the maximum size in bytes of an encoded name and tags. It equals the public constant
// MaxMetadata.
const MaxSize = 64 << 10

// drainRoom is how many bytes the tags of a drain may take beyond [MaxSize], so that no other tag
// can prevent a drain. Each key and value has at most two bytes for its length.
const drainRoom = len(servicetag.Drained) + servicetag.MaxReason + len(weightTag) + len("0") + 4*2

// maxEncodedMetadata is the most bytes of metadata that a member accepts. What [sealed.MaxKeys]
// leaves of the space for key IDs holds the drainRoom.
const maxEncodedMetadata = MaxSize + 2 + 255*len(sealed.KeyID{})

// Encode encodes a name, encryption key IDs, and tags.
func Encode(name string, keys []sealed.KeyID, tags map[string]string) Encoded {
	var ids []byte
	for _, id := range keys {
		ids = append(ids, id[:]...)
	}
	b := appendString(appendString(nil, name), string(ids))
	for _, key := range slices.Sorted(maps.Keys(tags)) {
		b = appendString(appendString(b, key), tags[key])
	}
	return Encoded(b)
}

func (m Encoded) split() (name, keys, tags string) {
	name, rest, _ := cutString(string(m))
	keys, tags, _ = cutString(rest)
	return name, keys, tags
}

// Name returns the name of the member, which may be empty.
func (m Encoded) Name() string {
	name, _, _ := m.split()
	return name
}

// Tag returns the value of one tag.
func (m Encoded) Tag(key string) (value string, ok bool) {
	for _, _, rest := m.split(); len(rest) > 0; {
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

// Tags returns the tags, sorted by key.
func (m Encoded) Tags() iter.Seq2[string, string] {
	return func(yield func(string, string) bool) {
		var key, value string
		for _, _, rest := m.split(); len(rest) > 0; {
			key, rest, _ = cutString(rest)
			if value, rest, _ = cutString(rest); !yield(key, value) {
				return
			}
		}
	}
}

// Keys returns the IDs of the encryption keys that the member accepts, the primary one first.
func (m Encoded) Keys() (ids []sealed.KeyID) {
	_, keys, _ := m.split()
	for id := range slices.Chunk([]byte(keys), len(sealed.KeyID{})) {
		ids = append(ids, sealed.KeyID(id))
	}
	return ids
}

// Weight returns the member's weight in rendezvous hashing, which is 1 unless it has a valid weight
// tag.
func (m Encoded) Weight() int {
	tag, ok := m.Tag(weightTag)
	if !ok {
		return 1
	}
	weight, _ := parseWeight(tag) // The member itself logs an invalid weight.
	return weight
}

// size returns the bytes that count against [MaxSize].
func (m Encoded) size() int {
	_, keys, _ := m.split()
	return len(m) - len(keys)
}

// isMetadata reports whether value is a well-formed result of Encode.
func isMetadata(value string) bool {
	_, rest, _ := cutString(value)
	keys, rest, ok := cutString(rest)
	for last, first := "", true; ok && len(rest) > 0; first = false {
		var key string
		key, rest, _ = cutString(rest)
		_, rest, ok = cutString(rest)
		ok, last = ok && (first || key > last), key
	}
	return ok && len(keys)%len(sealed.KeyID{}) == 0 && len(value) <= maxEncodedMetadata
}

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
