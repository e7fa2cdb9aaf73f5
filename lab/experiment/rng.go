package experiment

import (
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"time"
)

// An rng is a stream of random numbers for one purpose.
type rng struct{ *rand.Rand }

// newRNG returns the stream for a purpose.
func newRNG(seed uint64, purpose string) rng {
	return rng{rand.New(rand.NewPCG(seed, seedOf(purpose)))}
}

// seedOf returns the seed that belongs to a name and some numbers.
func seedOf(name string, numbers ...int) uint64 {
	h := fnv.New64a()
	fmt.Fprint(h, name, numbers)
	return h.Sum64()
}

// duration draws a time from least to most.
func (d rng) duration(least, most time.Duration) time.Duration {
	return least + time.Duration(d.Int64N(int64(most-least)+1))
}
