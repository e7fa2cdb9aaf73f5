package keyed_test

import (
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/long"
)

// Rule T10. The host that is alone has no copy of a third of the parts.
func TestLaterWriteOutlastsADeletionOrAnExpiryOnTheOtherSide(t *testing.T) {
	long.Only(t)
	for _, side := range []int{0, 2} {
		run(t, 3, func(t *testing.T, c *cluster) {
			const keys = 200
			alone, other := c.Members()[side], c.Members()[1]
			c.Partition(alone)
			c.AwaitAgreement()
			each(keys, func(i int) {
				err := alone.Program().Delete(t.Context(), keyOf(i))
				if i%2 == 0 {
					err = alone.Program().Set(t.Context(), keyOf(i), -1, time.Second)
				}
				if err != nil {
					t.Error(err)
				}
			})
			time.Sleep(10 * time.Second)
			fill(t, other, keys)
			c.Heal()
			awaitRest(c)
			time.Sleep(20 * time.Second)
			wantFilled(t, other, keys)
		}, keepLarger)
	}
}
