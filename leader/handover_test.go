package leader

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
)

// stopTogether ends some processes in the recommended order, each a moment after the previous one
// has begun to stop. It returns the longest time that closing a group has taken.
func (w *world) stopTogether(members []*member, stagger time.Duration) time.Duration {
	var stopping sync.WaitGroup
	took := make([]time.Duration, len(members)+1)
	for i, m := range members {
		stopping.Go(func() {
			began := time.Now()
			assert.WantError(w.t, "Close", m.group.Close(m.ctx), nil)
			took[i] = time.Since(began)
			m.stop()
		})
		time.Sleep(stagger)
	}
	stopping.Wait()
	return slices.Max(took)
}

// A seed chooses the number of voters, the latency and the moments.
func TestVotersThatStopTogetherHandOverToSpares(t *testing.T) {
	t.Parallel()
	long.Only(t)
	for seed := *firstSeed; seed < *firstSeed+*seedCount; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { stopAllVoters(t, seed) })
	}
}

func stopAllVoters(t *testing.T, seed uint64) {
	voters := []int{3, 1, 5}[seed%3]
	inWorld(t, 2*voters, nil, func(t *testing.T, w *world) {
		w.seed(seed)
		w.setLatency([]time.Duration{1, 1, 20, 75}[w.random.IntN(4)] * time.Millisecond)
		w.startAll()
		time.Sleep(5 * time.Second)
		var names []string
		for _, m := range w.members {
			names = append(names, m.name)
		}
		assert.Must(t, w.members[0].group.Found(t.Context(), false, w.ids(names[:voters]...)...))
		time.Sleep(w.between(34*time.Second, 35*time.Second))
		tenure := w.hold(w.members[voters])

		w.stopTogether(w.members[:voters], []time.Duration{0, 0, 2, 100}[w.random.IntN(4)]*time.Millisecond)
		w.wantVoters(time.Second, strings.Join(names[voters:], " "))
		time.Sleep(5 * time.Second)
		w.wantHolder(tenure)
	})
}

func TestAWholeClusterStopsSoonAndResumes(t *testing.T) {
	t.Parallel()
	long.Only(t)
	for _, stagger := range []time.Duration{0, 30 * time.Millisecond, 150 * time.Millisecond} {
		inGroup(t, 6, nil, func(t *testing.T, w *world) {
			assert.AtMost(t, "the time that Close takes", w.stopTogether(w.members, stagger), 2*time.Second)
			w.startAll()
			w.named("f").contend("job")
			w.wantTakeover(8*time.Second, nil)
		})
	}
}

func TestCloseGivesUpAHandoverThatStalls(t *testing.T) {
	t.Parallel()
	inGroup(t, 4, nil, func(t *testing.T, w *world) {
		closing := w.follower()
		w.named("d").stall.Store(int64(time.Minute)) // The only spare never catches up.
		began := time.Now()
		assert.Must(t, closing.group.Close(t.Context()))
		assert.AtMost(t, "the time that Close takes", time.Since(began), 6*time.Second)
	})
}

func TestCloseDoesNotWaitForAMajorityThatIsDown(t *testing.T) {
	t.Parallel()
	inGroup(t, 4, nil, func(t *testing.T, w *world) {
		w.named("b").kill()
		w.named("c").kill()
		w.named("a").wantProblem(ProblemNoMajority, "b, c")
		began := time.Now()
		assert.Must(t, w.named("a").group.Close(t.Context()))
		assert.AtMost(t, "the time that Close takes", time.Since(began), 0)
	})
}

// The guide gives this order: the voters that stay restart first, and the old voter stops last.
func TestARenameKeepsTheLease(t *testing.T) {
	t.Parallel()
	long.Only(t)
	inGroup(t, 5, abc, func(t *testing.T, w *world) {
		tenure := w.hold(w.named("e"))
		for _, name := range []string{"a", "b", "d"} {
			m := w.named(name)
			m.stop()
			time.Sleep(5 * time.Second)
			m.cfg.Voters = []string{"a", "b", "d"}
			m.start()
			time.Sleep(3 * time.Second)
		}
		w.named("c").stop()
		w.wantVoters(12*time.Second, "a b d")
		w.wantHolder(tenure)
	})
}

// timeWithoutAHolder waits for some time, and returns how much of it the lease "job" had no holder.
func (w *world) timeWithoutAHolder(during time.Duration) (total time.Duration) {
	const step = 50 * time.Millisecond
	for range during / step {
		time.Sleep(step)
		if w.judge.holder("job") == nil {
			total += step
		}
	}
	return total
}

func TestOneSlowDiskDoesNotStopTheJobs(t *testing.T) {
	t.Parallel()
	for _, write := range long.Pick([]time.Duration{2000}, []time.Duration{500, 900, 1400, 2000, 5000}) {
		for role, choose := range map[string]func(*world) *member{"the leader": (*world).leader, "a follower": (*world).follower} {
			t.Run(fmt.Sprintf("%s needs %d ms", role, write), func(t *testing.T) {
				inGroup(t, 4, abc, func(t *testing.T, w *world) {
					tenure, slow := w.hold(w.named("d")), choose(w)
					w.keepWriting()
					slow.slow.Store(int64(write * time.Millisecond))
					assert.AtMost(t, "the time without a holder", w.timeWithoutAHolder(30*time.Second), 7*time.Second)
					assert.Equal(t, "the slow voter leads", w.leader() == slow, false)
					if write < 1000 {
						w.wantHolder(tenure)
					}
				})
			})
		}
	}
}

func TestVotersThatAreAllSlowKeepTheirLeader(t *testing.T) {
	t.Parallel()
	inGroup(t, 4, abc, func(t *testing.T, w *world) {
		tenure, term := w.hold(w.named("d")), w.leader().group.Stats().Term
		for _, name := range abc {
			w.named(name).slow.Store(int64(500 * time.Millisecond))
		}
		time.Sleep(30 * time.Second)
		w.wantHolder(tenure)
		assert.Equal(t, "the term", w.leader().group.Stats().Term, term)
	})
}

func TestAGrantWaitsForOneWriteOfAMajority(t *testing.T) {
	t.Parallel()
	const write = 300 * time.Millisecond
	for name, isLeaderSlow := range map[string]bool{"all disks are slow": true, "only those of the followers are": false} {
		t.Run(name, func(t *testing.T) {
			inGroup(t, 4, abc, func(t *testing.T, w *world) {
				for _, m := range w.members {
					if isLeaderSlow || m != w.leader() {
						m.slow.Store(int64(write))
					}
				}
				began := time.Now()
				_, err := w.named("d").group.TryAcquire(t.Context(), "job", "one")
				assert.Must(t, err)
				assert.Equal(t, "the writes that the grant has waited for", int(time.Since(began)/write), 1)
			})
		})
	}
}
