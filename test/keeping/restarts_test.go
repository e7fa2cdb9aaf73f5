package keeping

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/simnet"
)

func TestARollingRestartStopsWhileTheSeedsMayHideTheCluster(t *testing.T) {
	for name, breakDNS := range map[string]func(*world){
		"an outage of DNS": func(w *world) { w.answer(errServerDown) },
		"a misspelt name":  func(w *world) { w.answer(errNoSuchHost) },
		"a silent address": func(w *world) {
			w.network.Host(addr(20)).PowerOff()
			w.answer(nil, 20)
		},
		"an outdated answer": func(w *world) { w.answer(nil, 0) },
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				w.answer(nil, 0, 1, 2)
				all := w.cluster(3, byName)
				breakDNS(w)
				all[0].leave()
				all[0] = w.start(10, byName)
				if all[0].WaitReady(w.within(5*time.Minute)) == nil {
					t.Fatal("the new member is ready without the maps")
				}
				w.answer(nil, 10, 1, 2)
				time.Sleep(2 * time.Minute)
				wantRate(t, "100", all...)
			})
		})
	}
}

func TestAMemberWithSilentSeedsWritesNoDefault(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		all := w.cluster(2, seeds(0, 1))
		w.cutOff(2)
		late := w.start(2, seeds(0, 1))
		time.AfterFunc(30*time.Second, w.heal)
		late.useDefault(w.within(3 * time.Minute))
		time.Sleep(time.Minute)
		wantRate(t, "100", all[0], late)
	})
}

// Both seeds have stopped. A third member has the maps, and calls the one that returns.
func TestARestartedSeedWritesNoDefault(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		all := w.cluster(3, seeds(0, 1))
		all[0].kill()
		all[1].kill()
		time.Sleep(time.Minute)
		w.cutOff(2)
		time.AfterFunc(2*time.Second, w.heal)
		w.start(0, seeds(0, 1)).useDefault(w.within(time.Minute))
		time.Sleep(time.Minute)
		wantRate(t, "100", all[2])
	})
}

func TestTwoNewMembersBehindACutAreNotTheCluster(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		all := w.cluster(4, seeds(0, 1, 2))
		w.cutOff(2, 3)
		all[2].kill()
		all[3].kill()
		all[2] = w.start(2, seeds(0, 1, 2))
		all[3] = w.start(3, seeds(0, 1, 2))
		time.Sleep(time.Minute)
		for _, m := range all[2:] {
			if m.Ready() == nil || m.KnowsCluster() == nil {
				t.Errorf("%s is ready or knows its cluster, and has no maps", m.Self().Name())
			}
		}
		w.heal()
		time.Sleep(2 * time.Minute)
		wantRate(t, "100", all...)
	})
}

// As in the README, the first member is the only seed. Each member is ready before the next stops.
func TestARollingRestartWithOneSeedKeepsTheMaps(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		all := w.cluster(2, seeds(0))
		for i := range all {
			all[i].leave()
			time.Sleep(time.Second)
			all[i] = w.start(i, seeds(0))
			assert.Must(t, all[i].WaitReady(w.within(time.Minute)))
		}
		time.Sleep(time.Minute)
		wantRate(t, "100", all...)
	})
}

// strand leaves the only copy of the maps on the disk of the first member. It loses power while the
// others, which have restarted without disks, copy from it.
func (w *world) strand(all []*member, options ...option) {
	for _, m := range all[1:] {
		m.kill()
	}
	for key := range 100 {
		assert.Must(w.t, all[0].Map("large").Set(fmt.Sprint(key), make([]byte, 5000)))
	}
	time.Sleep(10 * time.Second)
	all[0].socket.Host().Limit(simnet.Resources{Rate: 200 << 10})
	for i := 1; i < len(all); i++ {
		all[i] = w.start(i, options...)
	}
	time.Sleep(500 * time.Millisecond)
	all[0].powerOff()
}

// A pod gets a new address whenever it starts.
func TestMembersWaitForTheOnlyCopyUntilItReturnsAtAnotherAddress(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.answer(nil, 0, 1, 2)
		all := w.cluster(3, byName, w.ownDisk)
		w.strand(all, byName)
		time.Sleep(5 * time.Minute)
		if all[1].Ready() == nil {
			t.Errorf("a member is ready with the maps %v", all[1].Maps())
		}

		w.answer(nil, 7, 1, 2)
		all[0] = w.start(7, w.disk(0), byName)
		for _, m := range all {
			assert.Must(t, m.WaitReady(w.within(2*time.Minute)))
			assert.Equal(t, "the keys of "+m.Self().Name(), m.Maps()["large"], 100)
		}
	})
}

// The name may also belong to a pod that starts only once this member is ready.
func TestAMemberThatIsListedBesideAMisspeltNameDeniesNothing(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.answer(errNoSuchHost)
		m := w.start(0, byName, seeds(0))
		time.Sleep(time.Hour)
		assert.Must(t, m.Ready())
		if m.KnowsCluster() == nil || nodetest.ProblemOf(m.Node, selkie.ProblemNoSeed) == "" {
			t.Errorf("the member says %v, and has the problems %v", m.KnowsCluster(), m.Problems())
		}
	})
}

func TestMembersThatWaitTogetherNameTheSilentSeeds(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.cutOff(0, 1)
		fiveSeeds := seeds(0, 1, 2, 3, 4)
		waiting := []*member{w.start(0, fiveSeeds), w.start(1, fiveSeeds)}
		for range 30 {
			time.Sleep(time.Second)
			for _, m := range waiting {
				said := nodetest.ProblemOf(m.Node, selkie.ProblemMaps)
				if said != "" && !strings.Contains(said, addr(4).String()) {
					t.Fatalf("%s has the problem %q", m.Self().Name(), said)
				}
			}
		}
		assert.Equal(t, "the problem is raised", nodetest.ProblemOf(waiting[0].Node, selkie.ProblemMaps) != "", true)
	})
}
