package leader

import (
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
)

func (w *world) wantVoters(most time.Duration, names string) {
	w.t.Helper()
	w.within(most, "the voters are "+names, func() bool { return w.voters() == names })
}

func TestWipedVotersAreReplacedOneByOne(t *testing.T) {
	t.Parallel()
	long.Only(t)
	inGroup(t, 4, abc, func(t *testing.T, w *world) {
		tenure := w.hold(w.named("d"))
		for _, m := range []*member{w.follower(), w.named("a"), w.named("b"), w.named("c")} {
			m.wipe()
			m.start()
			time.Sleep(time.Second)
			w.wantVoters(5*time.Second, "a b c") // the wiped voter may have been Raft's leader
			time.Sleep(time.Second)
		}
		w.wantHolder(tenure)
	})
}

func TestASpareFromAnUnusedZoneReplacesASilentVoter(t *testing.T) {
	t.Parallel()
	long.Only(t)
	inWorld(t, 6, nil, func(t *testing.T, w *world) {
		for i, zone := range []string{"1", "2", "3", "1", "3", "2"} {
			w.members[i].tags = map[string]string{"zone": zone}
		}
		w.open()
		c := w.named("c")
		c.side.Store(1)
		time.Sleep(9 * time.Second)
		assert.Equal(t, "the voters before ten seconds have passed", w.voters(), "a b")
		w.wantVoters(4*time.Second, "a b e")

		w.heal()
		w.within(10*time.Second, "c knows that it was replaced", func() bool { return !c.group.Stats().Voter })
		w.named("e").kill()
		w.wantVoters(13*time.Second, "a b c")
	})
}

func TestCloseHandsOverTheLeadershipAndTheVote(t *testing.T) {
	t.Parallel()
	long.Only(t)
	inGroup(t, 6, nil, func(t *testing.T, w *world) {
		w.named("f").kill()
		w.named("f").cfg.Dir = ""
		w.named("f").start()
		tenure := w.hold(w.named("f"))
		for range 2 {
			began, leader := time.Now(), w.leader()
			assert.Must(t, leader.group.Close(t.Context()))
			assert.AtMost(t, "the time that Close takes", time.Since(began), time.Second)
			leader.kill()
			assert.Equal(t, "the length of the list of voters", len(w.voters()), len("a b c"))
			time.Sleep(time.Second)
		}
		w.leader().stop() // there is no spare now
		w.within(100*time.Millisecond, "another voter leads", func() bool { return w.leader() != nil })
		time.Sleep(5 * time.Second)
		w.wantHolder(tenure)
	})
}

func TestTheListOfVotersCanBeChangedOneNameAtATime(t *testing.T) {
	t.Parallel()
	long.Only(t)
	inGroup(t, 6, abc, func(t *testing.T, w *world) {
		tenure := w.hold(w.named("f"))
		for _, c := range []struct {
			list []string
			want string
		}{{[]string{"a", "b", "d"}, "a b d"}, {[]string{"a", "b", "c", "d", "e"}, "a b c d e"}} {
			for _, m := range w.members[:5] {
				m.stop()
				m.cfg.Voters = c.list
				m.start()
				time.Sleep(3 * time.Second)
			}
			w.wantVoters(12*time.Second, c.want)
		}
		w.wantHolder(tenure)
	})
}

func TestAStalledLeaderIsDeposedWithoutLosingALease(t *testing.T) {
	t.Parallel()
	inGroup(t, 4, abc, func(t *testing.T, w *world) {
		tenure := w.hold(w.named("d"))
		stalled := w.leader()
		w.keepWriting()
		stalled.stall.Store(int64(15 * time.Second))
		stalled.wantProblem(ProblemDirectory, "has not finished")
		time.Sleep(16 * time.Second)
		assert.Equal(t, "the problems afterwards", len(stalled.group.Problems()), 0)
		w.wantHolder(tenure)
		w.wantVoters(0, "a b c")
	})
}

func TestATotalPartitionHeals(t *testing.T) {
	t.Parallel()
	long.Only(t)
	inGroup(t, 5, abc, func(t *testing.T, w *world) {
		tenure := w.hold(w.named("e"))
		for i, m := range w.members {
			m.side.Store(int32(i))
		}
		time.Sleep(time.Minute)
		w.heal()
		w.wantTakeover(5*time.Second, tenure)
	})
}

func TestAGroupThatHasNotGrownToItsListIsAProblem(t *testing.T) {
	t.Parallel()
	inWorld(t, 3, abc, func(t *testing.T, w *world) {
		a := w.named("a")
		a.cfg.Voters = []string{"a"}
		w.named("b").cfg.Dir, w.named("b").cfg.Voters = "", nil
		w.named("b").start()
		a.start()
		w.wantVoters(10*time.Second, "a")
		a.stop()
		a.cfg.Voters = abc
		a.start()
		a.wantProblem(ProblemVoterMissing, "do not vote yet: b, c.")
		w.named("c").start()
		a.wantProblem(ProblemVoterMissing, "do not vote yet: b.")
	})
}

// Voters that start together tick together, so about one election in ten begins with a split vote.
func TestASplitVoteDoesNotTakeASecondElectionTimeout(t *testing.T) {
	t.Parallel()
	long.Only(t)
	inWorld(t, 3, abc, func(t *testing.T, w *world) {
		for _, m := range w.members {
			m.start()
		}
		time.Sleep(5 * time.Second)
		for range 40 {
			old := w.leader()
			old.kill()
			time.Sleep(2500 * time.Millisecond)
			if w.leader() == nil {
				t.Fatalf("there is no leader%s", w.describe())
			}
			old.start()
			time.Sleep(2 * time.Second)
		}
	})
}
