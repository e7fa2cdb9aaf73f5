package replica

import "encoding/binary"

// A filter is a set of hashes in about a byte for each (a Bloom filter). It also seems to contain a few
// others, which depend on its salt.
//
//	salt u32 | bits
type filter []byte

const (
	filterHead = 4
	filterBits = 5 // that each hash sets
)

// appendFilter appends an empty filter with that many bytes of bits.
func appendFilter(b []byte, salt uint32, size int) ([]byte, filter) {
	begin := len(b)
	b = append(binary.BigEndian.AppendUint32(b, salt), make([]byte, size)...)
	return b, b[begin:]
}

func (f filter) add(hash uint64) {
	for i := range uint64(filterBits) {
		at, bit := f.place(hash, i)
		f[at] |= bit
	}
}

func (f filter) has(hash uint64) bool {
	for i := range uint64(filterBits) {
		if at, bit := f.place(hash, i); f[at]&bit == 0 {
			return false
		}
	}
	return true
}

// place returns where the i-th bit of a hash is.
func (f filter) place(hash, i uint64) (at uint64, bit byte) {
	x := mix(hash, binary.BigEndian.Uint32(f), i)
	return filterHead + x>>32*uint64(len(f)-filterHead)>>32, 1 << (x >> 29 & 7)
}

// mix returns the i-th of several independent numbers that follow from a hash and a salt.
func mix(hash uint64, salt uint32, i uint64) uint64 {
	const odd = 0x9e3779b97f4a7c15
	x := (hash + uint64(salt)<<3 + i) * odd
	return (x ^ x>>32) * odd
}
