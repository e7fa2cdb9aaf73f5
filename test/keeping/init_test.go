package keeping

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
)

// This file checks Node.Init, which starts a cluster beside silent seeds (rule J2 of joining).

// wantInit calls Init, and checks whether the member has started a cluster.
func wantInit(t *testing.T, w *world, m *member, want bool) {
	t.Helper()
	hasStarted, err := m.Init(w.within(15 * time.Second))
	assert.Must(t, err)
	assert.Equal(t, "Init has started a cluster", hasStarted, want)
}

// whyUnready waits, and returns why a member is still not ready.
func (w *world) whyUnready(m *member, wait time.Duration) string {
	w.t.Helper()
	err := m.WaitReady(w.within(wait))
	if err == nil {
		w.t.Fatalf("%s is ready", m.Self().Name())
	}
	return err.Error()
}

func TestOnlyInitStartsAClusterBesideSilentSeeds(t *testing.T) {
	for _, isStrict := range []bool{false, true} {
		t.Run(fmt.Sprint("strict: ", isStrict), func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				w.powerOff(1)
				first := w.start(0, w.ownDisk, seeds(0, 1), func(c *selkie.Config) { c.StrictBootstrap = isStrict })
				wantInOrder(t, w.whyUnready(first, 5*time.Minute), "call Node.Init")
				wantInit(t, w, first, true)
				assert.Must(t, first.Ready())
				assert.Must(t, first.KnowsCluster())
				assert.Equal(t, "the problems", len(first.Problems()), 0)
				first.setRate("100")
				assert.Must(t, first.Sync(w.within(time.Second)))

				t.Log("a second call has no effect")
				wantInit(t, w, first, false)

				t.Log("after a restart, the seeds may hide a cluster again")
				first.leave()
				first = w.start(0, w.ownDisk, seeds(0, 1))
				time.Sleep(time.Minute)
				wantRate(t, "100", first)
				wantInOrder(t, first.KnowsCluster().Error(), "call Node.Init")
				wantInit(t, w, first, true)
				assert.Must(t, first.KnowsCluster())
			})
		})
	}
}

func TestAWaitingAgentNamesTheCommandInit(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.powerOff(1)
		m := w.start(0, seeds(0, 1), asAgent)
		for _, text := range []string{w.whyUnready(m, time.Minute), nodetest.ProblemOf(m.Node, selkie.ProblemNoSeed)} {
			wantInOrder(t, text, "run 'selkie init'")
			wantNone(t, text, "Node.Init")
		}
	})
}

func TestInitStartsAClusterAmongAFewOfTheSeeds(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.powerOff(2, 3, 4)
		all := []*member{w.start(0, seeds(0, 1, 2, 3, 4)), w.start(1, seeds(0, 1, 2, 3, 4))}
		wantInOrder(t, w.whyUnready(all[1], time.Minute), "call Node.Init")
		wantInit(t, w, all[1], true)
		for _, m := range all {
			assert.Must(t, m.WaitReady(w.within(15*time.Second)))
		}
	})
}

func TestInitHasNoEffectIfASeedAnswersInTime(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		cluster := w.cluster(1)
		w.cutOff(1)
		time.AfterFunc(3*time.Second, w.heal)
		late := w.start(1, seeds(0, 1))
		wantInit(t, w, late, false)
		assert.Must(t, late.WaitReady(w.within(time.Second)))
		wantRate(t, "100", append(cluster, late)...)
	})
}

func TestAnInitThatHasFailedStartsNoClusterLater(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.powerOff(1)
		first := w.start(0, seeds(0, 1))
		_, err := first.Init(w.within(time.Second))
		assert.WantError(t, "Init before the seeds have had their time", err, context.DeadlineExceeded)
		wantInOrder(t, err.Error(), "no seed has answered yet")
		w.whyUnready(first, time.Minute)

		ended, cancel := context.WithCancel(t.Context())
		cancel()
		_, err = first.Init(ended)
		assert.WantError(t, "Init with a context that has ended", err, context.Canceled)
		w.whyUnready(first, time.Minute)

		first.kill()
		_, err = first.Init(t.Context())
		assert.WantError(t, "Init after Close", err, selkie.ErrClosed)
	})
}

func TestInitStartsNoClusterBesideASeedWithAnotherKey(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.cluster(1, nodetest.WithKeys(selkie.NewKey()))
		m := w.start(1, seeds(0, 1), nodetest.WithKeys(selkie.NewKey()))
		wantNone(t, w.whyUnready(m, time.Minute), "Init")
		_, err := m.Init(w.within(time.Minute))
		assert.WantError(t, "Init", err, context.DeadlineExceeded)
		wantInOrder(t, err.Error(), "another key")
	})
}

func TestARolloutOfANewImageStopsBehindAFirewall(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		all := w.cluster(3, seeds(0, 1, 2), w.ownDisk)
		all[0].leave()
		w.cutOff(0)
		w.whyUnready(w.start(0, seeds(0, 1, 2), w.disk(9)), time.Hour)
	})
}
