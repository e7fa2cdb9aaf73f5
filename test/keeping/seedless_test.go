package keeping

import (
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
)

// This file checks what a member without seeds says in its first seconds (rule J8).

func TestARestartedMemberWithoutSeedsDeniesNothing(t *testing.T) {
	for name, storage := range map[string]func(*world) option{
		"no directory":      func(*world) option { return func(*selkie.Config) {} },
		"default directory": func(w *world) option { return w.home(0) },
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				first := w.start(0, storage(w))
				second := w.start(1, seeds(0))
				assert.Must(t, second.Offer(nodetest.Web))
				second.setRate("100")
				for _, stop := range []func(*member){(*member).leave, (*member).kill, (*member).powerOff} {
					time.Sleep(time.Minute)
					stop(first)
					time.Sleep(20 * time.Second)
					first = w.start(0, storage(w))
					assert.Must(t, first.Ready())
					go first.useDefault(t.Context())
					for range 600 {
						set, err := first.Resolve(t.Context(), nodetest.Web.Name)
						if err == nil && set.Len() == 0 {
							t.Fatal("the member denies the service")
						}
						time.Sleep(10 * time.Millisecond)
					}
					assert.Must(t, first.KnowsCluster())
					wantRate(t, "100", first, second)
				}
			})
		})
	}
}

func TestAFirstMemberWithoutADirectoryAnswersForWhatItHas(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		began := time.Now()
		first := w.start(0)
		assert.Must(t, first.WaitReady(t.Context()))
		assert.Must(t, first.Offer(nodetest.Web))
		_, err := first.Resolve(t.Context(), nodetest.Web.Name)
		assert.Must(t, err)
		time.AfterFunc(time.Second, func() { first.setRate("100") })
		for batch := range first.Map("settings").WatchBatches(t.Context()) {
			assert.Equal(t, "the entries of the first batch", len(batch), 1)
			break
		}
		assert.Equal(t, "the time of its own write", time.Since(began), time.Second)

		first.useDefault(t.Context())
		for range first.Map("empty").WatchBatches(t.Context()) {
			break
		}
		assert.Equal(t, "the time of the first denial", time.Since(began), 5*time.Second)
		assert.Must(t, first.KnowsCluster())
	})
}

func TestAMemberWhoseDirectoryShowsNoClusterKnowsAtOnce(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		for range 2 {
			first := w.start(0, w.home(0))
			assert.Must(t, first.KnowsCluster())
			first.setRate("100")
			time.Sleep(time.Minute)
			first.leave()
		}
	})
}
