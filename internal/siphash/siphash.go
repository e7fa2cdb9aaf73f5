// Package siphash has the keyed hash SipHash (Aumasson, Bernstein, 2012).
package siphash

import (
	"encoding/binary"
	"math/bits"
)

// A Key is a key of SipHash.
type Key [2]uint64

// NewKey reads a key.
func NewKey(b [16]byte) Key {
	return Key{binary.LittleEndian.Uint64(b[:8]), binary.LittleEndian.Uint64(b[8:])}
}

// Sum returns the SipHash-2-4 of the parts, one after another. Each part but the last must be a
// multiple of 8 bytes long.
func (k Key) Sum(parts ...[]byte) uint64 {
	s, length := newSip(k), 0
	var rest []byte
	for _, rest = range parts {
		for length += len(rest); len(rest) >= 8; rest = rest[8:] {
			word := binary.LittleEndian.Uint64(rest)
			s.v3 ^= word
			s.round()
			s.round()
			s.v0 ^= word
		}
	}
	last := uint64(length) << 56
	for i, b := range rest {
		last |= uint64(b) << (8 * i)
	}
	s.v3 ^= last
	s.round()
	s.round()
	s.v0 ^= last
	s.v2 ^= 0xff
	for range 4 {
		s.round()
	}
	return s.v0 ^ s.v1 ^ s.v2 ^ s.v3
}

// Short returns the SipHash-1-3 of 8 bytes.
func (k Key) Short(word uint64) uint64 {
	const last = 8 << 56 // its length, in bytes
	s := newSip(k)
	s.v3 ^= word
	s.round()
	s.v0 ^= word
	s.v3 ^= last
	s.round()
	s.v0 ^= last
	s.v2 ^= 0xff
	s.round()
	s.round()
	s.round()
	return s.v0 ^ s.v1 ^ s.v2 ^ s.v3
}

// A sip is the state of a SipHash, as Aumasson and Bernstein describe it.
type sip struct{ v0, v1, v2, v3 uint64 }

// newSip returns the state before the first word: the key, twice, and
// "somepseudorandomlygeneratedbytes".
func newSip(k Key) sip {
	return sip{k[0] ^ 0x736f6d6570736575, k[1] ^ 0x646f72616e646f6d, k[0] ^ 0x6c7967656e657261, k[1] ^ 0x7465646279746573}
}

func (s *sip) round() {
	s.v0 += s.v1
	s.v2 += s.v3
	s.v1 = bits.RotateLeft64(s.v1, 13) ^ s.v0
	s.v3 = bits.RotateLeft64(s.v3, 16) ^ s.v2
	s.v2 += s.v1
	s.v0 = bits.RotateLeft64(s.v0, 32) + s.v3
	s.v1 = bits.RotateLeft64(s.v1, 17) ^ s.v2
	s.v3 = bits.RotateLeft64(s.v3, 21) ^ s.v0
	s.v2 = bits.RotateLeft64(s.v2, 32)
}
