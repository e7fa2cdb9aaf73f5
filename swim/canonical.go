package swim

import (
	"bytes"
	"encoding/binary"

	"github.com/selkie-go/selkie/internal/sketch"
)

// canonical compares and hashes identities by their canonical bytes, which are the
// same at every member.
type canonical[ID any] struct {
	codec Codec[ID]
	buf   []byte `hash:"-"`

	isCredible func(ID) bool // nil if every identity is; see Core.Believe
}

func (s *canonical[ID]) credible(id ID) bool { return s.isCredible == nil || s.isCredible(id) }

// encodable reports whether the codec can write all of these identities. It always
// can if they came from a packet. Those from the owner are checked, because one that
// cannot be written would spoil every packet that names it.
func (s *canonical[ID]) encodable(ids ...ID) bool {
	for _, id := range ids {
		if s.buf = s.codec.AppendID(s.buf[:0], id); len(s.buf) == 0 {
			return false
		}
	}
	return true
}

// less is the canonical order of identities.
func (s *canonical[ID]) less(a, b ID) bool {
	s.buf = s.codec.AppendID(s.buf[:0], a)
	middle := len(s.buf)
	s.buf = s.codec.AppendID(s.buf, b)
	return bytes.Compare(s.buf[:middle], s.buf[middle:]) < 0
}

// symbol returns the hash of a member with a version of its metadata, for a digest
// or a sketch.
func (s *canonical[ID]) symbol(key sketch.Key, id ID, metadata uint64) uint64 {
	s.buf = s.codec.AppendID(s.buf[:0], id)
	s.buf = binary.LittleEndian.AppendUint64(s.buf, metadata)
	return key.Symbol(s.buf)
}

// digestKey is the key of the hashes in digests, which all members share. So somebody
// can choose members whose hashes cancel out. That hides a difference from digests, and
// from nothing else.
var digestKey sketch.Key

// memberHash returns what a member adds to the sum of a digest. It is never 0.
func (s *canonical[ID]) memberHash(id ID, metadata uint64) uint64 {
	return max(s.symbol(digestKey, id, metadata), 1)
}
