package keeping

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
)

// The tests in this file start clusters that the rules against a loss of the maps must not stop.

// A StatefulSet starts the next pod when one is ready, and only then does its name exist.
func TestFirstRolloutWithTheNamesOfThePodsAsSeeds(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		pods := []string{"pod-0.test", "pod-1.test", "pod-2.test"}
		for i := range pods {
			w.setLookup(func(host string) ([]int, error) {
				if at := slices.Index(pods, host); at <= i {
					return []int{at}, nil
				}
				return nil, errNoSuchHost
			})
			assert.Must(t, w.start(i, nodetest.Seeds(pods...)).WaitReady(w.within(15*time.Second)))
		}
	})
}

func TestFirstRolloutWithAStaleAnswerOfDNS(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.answer(errNoSuchHost)
		time.AfterFunc(30*time.Second, func() { w.answer(nil, 0) })
		assert.Must(t, w.start(0, byName).WaitReady(w.within(40*time.Second)))
	})
}

func TestFirstRolloutThatBeginsBeforeItsSeed(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		early := w.start(1, seeds(0))
		time.Sleep(time.Minute)
		seed := w.start(0)
		assert.Must(t, seed.WaitReady(w.within(time.Second)))
		assert.Must(t, early.WaitReady(w.within(10*time.Second)))
	})
}

// Members register with the source once they are ready.
func TestFirstMemberWithAnEmptySourceIsReadyAndAsksRarely(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		var asked atomic.Int64
		find := func(context.Context) ([]string, error) {
			asked.Add(1)
			return nil, nil
		}
		m := w.start(0, func(c *selkie.Config) { c.Sources = []selkie.SeedSource{{Name: "registry", Find: find}} })
		assert.Must(t, m.WaitReady(w.within(15*time.Second)))
		time.Sleep(time.Hour)
		if asked.Load() > 120 {
			t.Errorf("the source was asked %d times in an hour", asked.Load())
		}
	})
}

func TestClusterWithoutDisksRestartsWhileOneOfTwoSeedsIsOff(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		all := w.cluster(3, seeds(0, 1))
		all[0].powerOff()
		all[1].kill()
		all[2].kill()
		for _, m := range []*member{w.start(1, seeds(0, 1)), w.start(2, seeds(0, 1))} {
			assert.Must(t, m.WaitReady(w.within(20*time.Second)))
		}
	})
}

func TestOneMemberReturnsWithItsDiskAndANewOneJoinsIt(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		all := w.cluster(3, seeds(0, 1, 2), w.ownDisk)
		all[0].powerOff()
		all[1].powerOff()
		all[2].kill()
		for _, m := range []*member{w.start(2, w.ownDisk, seeds(0, 1, 2)), w.start(3, seeds(0, 1, 2))} {
			assert.Must(t, m.WaitReady(w.within(time.Minute)))
			wantRate(t, "100", m)
		}
	})
}
