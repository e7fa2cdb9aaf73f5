package keeping

import (
	"fmt"
	"net/netip"
	"os"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/simnet"
)

// This file checks what ends the time in which a member that has moved stays outside, and what does
// not (rules K3 to K6).

func TestAJoinFromTheOtherSideLetsAMovedMemberIn(t *testing.T) {
	t.Run("forced", func(t *testing.T) {
		inWorld(t, func(t *testing.T, w *world) {
			cluster := w.cluster(2, seeds(0), w.ownDisk)
			w.experiment(5, w.ownDisk)
			moved := w.start(5, w.ownDisk, seeds(0))
			time.Sleep(time.Minute)
			wantRefusal(t, cluster[1].Join(w.within(time.Second), addr(5).String()), `"rate"`)
			wantUnrelated(t, moved)
			assert.Must(t, cluster[1].ForceJoin(w.within(5*time.Second), addr(5).String()))
			time.Sleep(20 * time.Second)
			wantOneCluster(t, "1", append(cluster, moved)...)
		})
	})
	t.Run("no key differs", func(t *testing.T) {
		inWorld(t, func(t *testing.T, w *world) {
			cluster := w.cluster(2, seeds(0), w.ownDisk)
			trial := w.start(5, w.ownDisk)
			trial.add("new")
			trial.leave()
			moved := w.start(5, w.ownDisk, seeds(0))
			time.Sleep(time.Minute)
			wantUnrelated(t, moved)
			assert.Must(t, cluster[1].Join(w.within(5*time.Second), addr(5).String()))
			time.Sleep(20 * time.Second)
			wantOneCluster(t, "100", append(cluster, moved)...)
			wantAllKept(t, "100", 2, append(cluster, moved)...)
		})
	})
}

func TestAMovedMemberIsReadyOnceTheSeedWithOtherMapsIsGone(t *testing.T) {
	for name, stop := range map[string]func(*member){"killed": (*member).kill, "powered off": (*member).powerOff} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				seed := w.cluster(1, w.ownDisk)[0]
				w.experiment(5, w.ownDisk)
				moved := w.start(5, w.ownDisk, seeds(0))
				time.Sleep(time.Minute)
				stop(seed)
				w.whyUnready(moved, 15*time.Second) // The seed may be restarting.
				time.Sleep(time.Minute)
				wantOneCluster(t, "1", moved)

				t.Log("the seed returns")
				wantSetAside(t, moved, w.start(0, w.ownDisk))
			})
		})
	}
}

func TestAMovedMemberJoinsItsSeedOnceThatIsWiped(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		seed := w.cluster(1, w.ownDisk)[0]
		w.experiment(5, w.ownDisk)
		moved := w.start(5, w.ownDisk, seeds(0))
		time.Sleep(time.Minute)
		seed.kill()
		seed = w.start(0, w.disk(9))
		time.Sleep(20 * time.Second)
		wantOneCluster(t, "1", moved, seed)
	})
}

// partlyMoved starts an experiment of two, whose second member keeps its seed and gets machine 0 as
// another.
func (w *world) partlyMoved() *member {
	w.t.Helper()
	first := w.start(5, w.ownDisk)
	second := w.start(6, w.ownDisk, seeds(5))
	first.setRate("1")
	time.Sleep(time.Minute)
	assert.Must(w.t, second.SetSeeds([]string{addr(5).String(), addr(0).String()}))
	return second
}

func TestARebootOfTheSeedDoesNotLetAnExperimentIn(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		seed := w.cluster(1, w.ownDisk)[0]
		moved := w.partlyMoved()
		time.Sleep(time.Minute)
		seed.powerOff()
		time.Sleep(5 * time.Minute)
		seed = w.start(0, w.ownDisk)
		time.Sleep(2 * time.Minute)
		wantRate(t, "100", seed)
		wantUnrelated(t, moved)
		wantRate(t, "1", moved) // It has its own side, and so stays ready.
	})
}

func TestASeedThatCannotBeComparedIsNotJoinedUnseen(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		seed := w.cluster(1, w.ownDisk)[0]
		nodetest.Cut(w.network, simnet.TCP, func(from, to netip.AddrPort) bool { return from == addr(0) || to == addr(0) })
		moved := w.partlyMoved()
		time.Sleep(2 * time.Minute)
		wantRate(t, "100", seed)
		wantInOrder(t, nodetest.ProblemOf(moved.Node, selkie.ProblemUnrelated), "without a TCP connection")
	})
}

func TestAMovedMemberWhosePartnerIsDownIsNotReady(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.cluster(1, w.ownDisk)
		experiment := w.pair(5)
		experiment[0].setRate("1")
		time.Sleep(time.Minute)
		experiment[1].kill()
		experiment[0].kill()
		moved := w.start(5, w.ownDisk, seeds(0))
		time.Sleep(time.Minute)
		wantInOrder(t, w.whyUnready(moved, time.Minute), "stays away from")
	})
}

func TestAClusterGrowsAlthoughItsOnlyKeyIsRewrittenAllTheTime(t *testing.T) {
	withEachKindOfDisk(t, func(t *testing.T, w *world, disk func(int) option) {
		var all []*member
		for i := range 3 {
			all = append(all, w.start(i, disk(i), seeds(0, 1, 2)))
		}
		time.Sleep(15 * time.Second)
		all[0].setRate("100")
		for i := range all {
			time.Sleep(15 * time.Second)
			all[i].leave()
			rate := fmt.Sprint(i)
			all[(i+1)%3].setRate(rate)
			all[i] = w.start(i, disk(i), seeds(0, 1, 2, 3))
			assert.Must(t, all[i].WaitReady(w.within(15*time.Second)))
			time.Sleep(time.Second)
			wantOneCluster(t, rate, all...)
		}
	})
}

func TestSettingTheSameSeedsAgainDoesNotProlongAMove(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		all := w.cluster(2, seeds(0))
		for range 10 {
			assert.Must(t, all[0].SetSeeds([]string{addr(1).String(), addr(2).String()}))
			time.Sleep(time.Second)
		}
		newcomer := w.start(3, seeds(0))
		newcomer.add("new")
		assert.Must(t, newcomer.WaitReady(w.within(time.Second)))
	})
}

func TestACopiedDiskDoesNotCallTheClusterThatItCameFrom(t *testing.T) {
	for name, list := range map[string]option{
		"with seeds of its own": seeds(10, 11), "with itself as the seed": seeds(10), "without seeds": seeds(),
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				cluster := w.cluster(2, seeds(0, 1), w.ownDisk)
				w.disk(10)
				assert.Must(t, os.CopyFS(w.disks[10], os.DirFS(w.disks[0])))
				clone := w.start(10, w.ownDisk, list)
				assert.Must(t, clone.WaitReady(w.within(15*time.Second)))
				wantRate(t, "100", clone)
				clone.setRate("1")
				time.Sleep(5 * time.Minute)
				wantOneCluster(t, "100", cluster...)
				wantMembers(t, 2, cluster...)
				wantMembers(t, 1, clone)
			})
		})
	}
}

func TestAFirstMemberWithoutSeedsFindsItsClusterFromAnotherAddress(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		first := w.start(0, w.disk(0))
		second := w.start(1, w.disk(1), seeds(0))
		first.setRate("100")
		time.Sleep(time.Minute)
		first.leave()
		first = w.start(10, w.disk(0))
		second.setRate("200")
		time.Sleep(20 * time.Second)
		wantOneCluster(t, "200", first, second)
	})
}

func TestTakingTheMapsOnOneMemberAfterAnotherOverwritesNothing(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		cluster := w.cluster(1, w.ownDisk)
		experiment := w.pair(5)
		experiment[1].setRate("1")
		time.Sleep(time.Minute)
		for _, m := range experiment {
			wantRefusal(t, m.JoinAndTakeMaps(w.within(time.Minute), addr(0).String()), "would bring them back")
			time.Sleep(30 * time.Second)
			wantRate(t, "100", cluster...)
		}
	})
}

func TestASecondMemberStaysOutsideAfterItsPartnerHasTakenTheMaps(t *testing.T) {
	for _, itsSeeds := range [][]int{{0}, nil} {
		inWorld(t, func(t *testing.T, w *world) {
			cluster := w.cluster(1, w.ownDisk)
			experiment := w.pairThatStaysOutside()
			experiment[1].leave()
			wantTaken(t, experiment[0], cluster...)
			wantSetAside(t, w.start(6, w.ownDisk, seeds(itsSeeds...)), append(cluster, experiment[0])...)
		})
	}
}

func TestAMemberOfAClusterIsToldToTakeTheMapsOnTheOtherSide(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		cluster := w.cluster(2, seeds(0), w.ownDisk)
		w.experiment(5, w.ownDisk)
		w.start(5, w.ownDisk)
		wantInOrder(t, w.operatorJoin(cluster[1], 5).Error(), "'selkie join --take-maps 10.0.0.2:7946' there")
	})
}

// pairThatStaysOutside returns two members of an experiment that have got a seed of another cluster.
func (w *world) pairThatStaysOutside() []*member {
	experiment := w.pair(5)
	experiment[1].setRate("1")
	time.Sleep(time.Minute)
	for _, m := range experiment {
		assert.Must(w.t, m.SetSeeds([]string{addr(0).String()}))
	}
	time.Sleep(time.Minute)
	return experiment
}

func TestMembersThatStayedOutsideMeetAgainWithoutTheWrongSeed(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.cluster(1, w.ownDisk)
		stopAll(w.pairThatStaysOutside())
		first, second := w.start(5, w.ownDisk), w.start(6, w.ownDisk)
		time.Sleep(time.Minute)
		wantMembers(t, 2, first, second)
	})
}
