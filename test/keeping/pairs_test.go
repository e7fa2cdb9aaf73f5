package keeping

import (
	"errors"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

// This file checks experiments of two machines, and members that were away (rules K2 to K5).

// experimentOfTwo runs a second cluster on two machines with disks, beside a program without
// one. Its rate is later than that of a cluster that was started before.
func (w *world) experimentOfTwo(disk func(machine int) option) (first, second *member) {
	program := w.start(7)
	first = w.start(5, disk(5), seeds(7))
	second = w.start(6, disk(6), seeds(5))
	time.Sleep(15 * time.Second)
	first.setRate("1")
	time.Sleep(15 * time.Second)
	program.leave()
	return first, second
}

func withEachKindOfDisk(t *testing.T, test func(*testing.T, *world, func(machine int) option)) {
	t.Helper()
	t.Run("data directory", func(t *testing.T) {
		inWorld(t, func(t *testing.T, w *world) { test(t, w, w.disk) })
	})
	t.Run("default directory", func(t *testing.T) {
		inWorld(t, func(t *testing.T, w *world) { test(t, w, w.home) })
	})
}

func TestAnExperimentOfTwoThatGetsTheSeedsOfAClusterOverwritesNothing(t *testing.T) {
	withEachKindOfDisk(t, func(t *testing.T, w *world, disk func(int) option) {
		cluster := w.clusterOfDisklessFounder()
		first, second := w.experimentOfTwo(disk)
		second.leave()
		first.leave()
		first = w.start(5, disk(5), seeds(0))
		time.Sleep(30 * time.Second)
		wantRate(t, "100", cluster...)

		t.Log("the second member returns with its old seed")
		second = w.start(6, disk(6), seeds(5))
		time.Sleep(30 * time.Second)
		wantRate(t, "100", cluster...)

		t.Log("everything restarts, with the others among its former members")
		stopAll(append(cluster, first, second))
		for i := range cluster {
			cluster[i] = w.start(i, w.ownDisk, seeds(0, 1, 2, 3))
		}
		second = w.start(6, disk(6), seeds(5))
		time.Sleep(15 * time.Second)
		first = w.start(5, disk(5), seeds(0))
		time.Sleep(time.Minute)
		wantRate(t, "100", cluster...)
		assert.Equal(t, "the rates of the experiment", first.rate()+second.rate(), "11")
		wantUnrelated(t, first)
	})
}

func TestAMemberThatMovesDoesNotLinkARunningExperimentToACluster(t *testing.T) {
	withEachKindOfDisk(t, func(t *testing.T, w *world, disk func(int) option) {
		cluster := w.clusterOfDisklessFounder()
		first, second := w.experimentOfTwo(disk)
		first.kill()
		first = w.start(5, disk(5), seeds(0))
		time.Sleep(2 * time.Minute)
		wantRate(t, "100", cluster...)
		assert.Equal(t, "the rates of the experiment", first.rate()+second.rate(), "11")
	})
}

func TestJoinDoesNotMergeTwoClustersThatDisagree(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		cluster := w.clusterOfDisklessFounder()
		first, second := w.experimentOfTwo(w.disk)
		err := cluster[0].Join(w.within(time.Minute), addr(5).String())
		assert.Equal(t, "the join is refused", errors.Is(err, selkie.ErrUnrelatedMaps), true)
		time.Sleep(time.Minute)
		wantRate(t, "100", cluster...)
		wantRate(t, "1", first, second)

		assert.Must(t, cluster[0].ForceJoin(w.within(time.Minute), addr(5).String()))
		time.Sleep(time.Minute)
		wantOneCluster(t, "1", append(cluster, first, second)...)
	})
}

// Nothing but the seed is left to show that the straggler is of the cluster.
func TestAStragglerKnowsASeedThatHasOnlyLaterValues(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.answer(nil, 0, 1)
		program := w.start(0, byName)
		straggler := w.start(1, byName, w.disk(1))
		time.Sleep(15 * time.Second)
		straggler.setRate("100")
		time.Sleep(15 * time.Second)
		stopAll([]*member{straggler, program})

		w.answer(nil, 2, 3)
		others := []*member{w.start(2, byName), w.start(3, byName, w.disk(3))}
		time.Sleep(15 * time.Second)
		others[0].setRate("200")
		time.Sleep(15 * time.Second)
		w.answer(nil, 2, 3, 4)
		straggler = w.start(4, byName, w.disk(1))
		time.Sleep(15 * time.Second)
		wantOneCluster(t, "200", append(others, straggler)...)
	})
}

func TestAnExperimentOverwritesNothingInAClusterThatHasItAsASeed(t *testing.T) {
	withEachKindOfDisk(t, func(t *testing.T, w *world, disk func(int) option) {
		cluster := w.clusterOfDisklessFounder()
		first, second := w.experimentOfTwo(disk)
		stopAll([]*member{second, first, cluster[0]})
		first = w.start(5, disk(5), seeds(0, 1, 2, 5))
		cluster[0] = w.start(0, w.ownDisk, seeds(0, 1, 2, 5))
		time.Sleep(2 * time.Minute)
		wantRate(t, "100", cluster...)
		wantUnrelated(t, first)
	})
}
