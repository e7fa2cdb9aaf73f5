package swim

import (
	"hash/maphash"
	"math/bits"
)

// newHash returns a hash of addresses for an index. It differs from process to process,
// so that nobody can choose addresses that collide. It cannot affect an output, because
// nothing iterates over the index.
func newHash[Addr comparable]() func(at Addr) uint32 {
	seed := maphash.MakeSeed()
	if own, ok := any(newAddrHash(seed)).(func(at Addr) uint32); ok {
		return own
	}
	if own, ok := any(newWordHash(seed)).(func(at Addr) uint32); ok {
		return own
	}
	return func(at Addr) uint32 { return uint32(maphash.Comparable(seed, at)) }
}

// newWordHash is newAddrHash for addresses that are numbers, as in a simulated cluster.
func newWordHash(seed maphash.Seed) func(at uint32) uint32 {
	keys := [2]uint64{maphash.Comparable(seed, 0), maphash.Comparable(seed, 1) | 1}
	return func(at uint32) uint32 {
		hi, lo := bits.Mul64(uint64(at)^keys[0], keys[1])
		return uint32((hi ^ lo) * 0x9e3779b97f4a7c15 >> 32)
	}
}

// newAddrHash returns the hash of the ready-made addresses: two products of words that
// are masked by random keys, each folded in half, and a third that spreads addresses
// that differ in few bits, as ports do. It takes less than a third of the time of a
// hash for any type.
func newAddrHash(seed maphash.Seed) func(at Addr) uint32 {
	var keys [4]uint64
	for i := range keys {
		keys[i] = maphash.Comparable(seed, i) | 1
	}
	return keyedAddrHash(keys)
}

// keyedAddrHash is newAddrHash for given keys, which must be odd.
func keyedAddrHash(keys [4]uint64) func(at Addr) uint32 {
	return func(at Addr) uint32 {
		hi, lo := bits.Mul64(at.hi^keys[0], at.lo^keys[1])
		rest := uint64(at.zone)<<32 | uint64(at.port)
		hi, lo = bits.Mul64(hi^lo^keys[2], rest^keys[3])
		return uint32((hi ^ lo) * 0x9e3779b97f4a7c15 >> 32)
	}
}
