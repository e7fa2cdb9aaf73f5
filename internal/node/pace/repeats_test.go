package pace

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestAnswersPayForRepeats(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		trips := NewRoundTrips(roundTrip)
		noteOften(trips, 0, ms)
		r := NewRepeats(trips)
		allowed := func(to int) (count int) {
			for r.Allow(member(to)) {
				count++
			}
			return count
		}
		answer := func(count int, took time.Duration) {
			for range count {
				r.Answered(member(0), took, false)
			}
		}
		assert.Equal(t, "at first", []int{allowed(0), allowed(1)}, []int{maxDebt, maxDebt})
		answer(4, ms)
		assert.Equal(t, "after prompt answers", allowed(0), 8)
		answer(4, time.Second)
		assert.Equal(t, "after late ones", allowed(0), 2)
		time.Sleep(2 * trickle)
		assert.Equal(t, "after none", allowed(0), 1)
		time.Sleep(2 * memory)
		r.Prune()
		assert.Equal(t, "accounts after a pause", len(r.accounts), 0)
	})
}
