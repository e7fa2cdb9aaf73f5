package keeping

import (
	"errors"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

// This file checks joins whose seed answers only after the call has returned.

// besideAStoppedSeed returns a member with the rate 1. The disk of machine 0 has the earlier rate
// 100 of another cluster.
func (w *world) besideAStoppedSeed() *member {
	stopAll(w.cluster(1, w.ownDisk))
	w.experiment(5, w.ownDisk)
	return w.start(5, w.ownDisk)
}

func TestAJoinThatTakesMapsEndsWithItsCall(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		m := w.besideAStoppedSeed()
		err := m.JoinAndTakeMaps(w.within(time.Second), addr(0).String())
		assert.WantError(t, "the join", err, selkie.ErrNoSeed)
		var failure interface{ Retried() []string }
		if errors.As(err, &failure) {
			assert.Equal(t, "the addresses that are still asked", len(failure.Retried()), 0)
		}
		seed := w.start(0, w.ownDisk)
		time.Sleep(2 * time.Minute)
		wantMembers(t, 1, m, seed)
		wantAllKept(t, "1", 2, m)
	})
}

func TestAForcedJoinMergesWithASeedThatAnswersLate(t *testing.T) {
	for name, before := range map[string]func(*world, *member){
		"as the first call":  func(*world, *member) {},
		"after a plain join": func(w *world, m *member) { assert.WantError(w.t, "the join", w.operatorJoin(m, 0), selkie.ErrNoSeed) },
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				m := w.besideAStoppedSeed()
				before(w, m)
				assert.WantError(t, "the forced join", m.ForceJoin(w.within(time.Second), addr(0).String()), selkie.ErrNoSeed)
				time.Sleep(time.Minute)
				seed := w.start(0, w.ownDisk)
				time.Sleep(time.Minute)
				wantOneCluster(t, "1", m, seed)
				wantAllKept(t, "1", 2, m, seed)
			})
		})
	}
}

func TestALaterJoinTakesBackTheForceOfAnEarlierOne(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		m := w.besideAStoppedSeed()
		assert.WantError(t, "the forced join", m.ForceJoin(w.within(time.Second), addr(0).String()), selkie.ErrNoSeed)
		assert.WantError(t, "the later join", m.JoinAndTakeMaps(w.within(time.Second), addr(0).String()), selkie.ErrNoSeed)
		seed := w.start(0, w.ownDisk)
		time.Sleep(2 * time.Minute)
		wantAllKept(t, "100", 1, seed)
		assert.Equal(t, "the rate of the experiment", m.rate(), "1")
	})
}
