package delivery

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestSeenAgreesWithASetOrHasForgotten(t *testing.T) {
	for seed := range uint64(100) {
		random := rand.New(rand.NewPCG(seed, 0))
		most := 1 + random.IntN(200)
		next := uint64(math.MaxUint64) - random.Uint64N(300) // The numbers wrap around.
		var s seen
		set := map[uint64]bool{}
		for range 500 {
			next += random.Uint64N(3)
			number := next - random.Uint64N(20)
			switch s.recall(number) {
			case neverAccepted:
				assert.Equal(t, "a new number was accepted before", set[number], false)
				s.add(number, most)
				set[number] = true
			case accepted:
				assert.Equal(t, "a known number was accepted before", set[number], true)
			case forgotten:
				assert.Equal(t, "the limit was reached", len(set) > most, true)
			}
			assert.Equal(t, "the spans are within the limit", len(s.spans) <= most, true)
		}
	}
}

func TestSuccessiveNumbersTakeOneSpan(t *testing.T) {
	var s seen
	for number := range uint64(100_000) {
		s.add(number^1, 2) // Each pair arrives in the wrong order.
	}
	assert.Equal(t, "spans", len(s.spans), 1)
	assert.Equal(t, "the first number", s.recall(0), accepted)
}

func TestNumbersOfANewProcessAreNew(t *testing.T) {
	for _, first := range []uint64{1 << 20, 1 << 60} {
		var s seen
		for i := range uint64(10) {
			s.add(1<<40+2*i, 2)
		}
		for number := first; number < first+10; number++ {
			assert.Equal(t, "a number of the next process", s.recall(number), neverAccepted)
			s.add(number, 2)
		}
	}
}
