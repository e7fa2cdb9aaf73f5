package probe

import (
	"context"
	"fmt"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
)

// countReversedPairs lets one member write pairs of a value and a pointer to it, with mixed sizes
// and pauses. It returns for how many pairs some member had the pointer before the value.
func (c *cluster) countReversedPairs(pairs int) (count int) {
	ctx, cancel := context.WithCancel(c.t.Context())
	defer cancel()
	reversed := make([]atomic.Bool, pairs)
	for _, n := range c.members {
		go func() {
			for e := range n.Map("pointers").Watch(ctx) {
				number, _ := strconv.Atoi(e.Key)
				if _, exists := n.Map("values").Get(e.Key); !exists {
					reversed[number].Store(true)
				}
			}
		}()
	}
	sizes := []int{smallSize, smallSize, smallSize, 900, 4000, 4000, 15_000, smallSize, 900, 60_000}
	writer := c.members[oneMember()]
	for number := range pairs {
		assert.Must(c.t, writer.Map("values").Set(strconv.Itoa(number), make([]byte, sizes[number%len(sizes)])))
		sleep([]time.Duration{0, ms, 5 * ms, 50 * ms}[c.random.IntN(4)])
		assert.Must(c.t, writer.Map("pointers").Set(strconv.Itoa(number), make([]byte, sizes[c.random.IntN(5)])))
		sleep([]time.Duration{20 * ms, 300 * ms, 3 * time.Second}[c.random.IntN(3)])
	}
	sleep(15 * time.Second)
	for i := range reversed {
		if reversed[i].Load() {
			count++
		}
	}
	return count
}

func (c *cluster) measureOrder() {
	f := figure{Title: "Of 20 pairs of writes, those that some member sees reversed", Value: float64(c.countReversedPairs(20))}
	if len(c.members) > 41 { // Relays may reorder writes when they fail or lose packets.
		f.Bound = noBound
	}
	c.add(f)
}

// With -v this test prints how many pairs were reversed.
func TestOrderOfManyPairs(t *testing.T) {
	long.Only(t)
	for size, pairs := range map[int]int{5: 1000, 60: 200} {
		for _, n := range []network{{zones: 1, roundTrip: ms}, {zones: 3, roundTrip: 30 * ms}, {zones: 3, roundTrip: 30 * ms, loss: 5}} {
			t.Run(fmt.Sprintf("%d members, %v", size, n), func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) {
					count := startCluster(t, n, size).countReversedPairs(pairs)
					t.Logf("%s: %d of %d pairs are reversed", t.Name(), count, pairs)
					if size == 5 {
						assert.Equal(t, "the reversed pairs", count, 0)
					}
				})
			})
		}
	}
}
