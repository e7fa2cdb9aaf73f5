package leader

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestReleaseIsNotUndoneByARenewalThatWaits(t *testing.T) {
	t.Parallel()
	inGroup(t, 4, abc, func(t *testing.T, w *world) {
		group := w.named("d").group
		acquire := func(lease, holder string) error {
			_, err := group.TryAcquire(t.Context(), lease, holder)
			return err
		}
		releaseDuringRenewal := func(lease string) <-chan error {
			assert.Must(t, acquire(lease, "worker"))
			assert.Must(t, acquire("other", "worker"))
			time.Sleep(500 * time.Millisecond)
			assert.Must(t, acquire("other", "worker")) // The next batch of renewals has to wait.
			renewal := make(chan error, 1)
			go func() { renewal <- acquire(lease, "worker") }()
			synctest.Wait()
			assert.Must(t, group.Release(t.Context(), lease, "worker"))
			return renewal
		}

		assert.WantError(t, "the renewal", <-releaseDuringRenewal("first"), ErrEvicted)
		assert.WantError(t, "the next holder", acquire("first", "next"), nil)

		renewal := releaseDuringRenewal("second")
		assert.WantError(t, "the holder that asks again at once", acquire("second", "worker"), nil)
		assert.WantError(t, "its earlier renewal", <-renewal, ErrEvicted)
		assert.WantError(t, "another holder", acquire("second", "next"), ErrHeld)
	})
}
