package keeping

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/insight"
)

// wantUnconfirmed checks that a wait for a copy has failed, and has given some advice.
func wantUnconfirmed(t *testing.T, err error, advice string) {
	t.Helper()
	assert.WantError(t, "the wait", err, selkie.ErrUnconfirmed)
	if err != nil && !strings.Contains(err.Error(), advice) {
		t.Errorf("the error %q lacks %q", err, advice)
	}
}

func TestSyncOfASurvivorWaitsForAnotherMember(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		all := w.cluster(2, seeds(0, 1))
		all[1].kill()
		time.Sleep(time.Minute)
		all[0].setRate("200")
		wantUnconfirmed(t, all[0].Sync(w.within(10*time.Second)), "start one")

		synced := make(chan error)
		go func() { synced <- all[0].Sync(w.within(time.Minute)) }()
		time.Sleep(5 * time.Second)
		other := w.start(1, seeds(0, 1))
		assert.Must(t, <-synced)
		assert.Equal(t, "the rate of the new member", other.rate(), "200")
	})
}

func TestSyncOfACutOffMemberSucceedsOnceTheOthersAreRemoved(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		all := w.cluster(3, seeds(0, 1), w.ownDisk)
		w.cutOff(2)
		time.Sleep(2 * time.Minute)
		all[2].setRate("200")
		for _, missing := range all[:2] {
			wantUnconfirmed(t, all[2].Sync(w.within(10*time.Second)), "selkie remove")
			assert.Must(t, all[2].Remove(missing.Self().ID))
		}
		assert.Must(t, all[2].Sync(w.within(10*time.Second)))
	})
}

func TestTheWholeClusterSyncsToItsDisk(t *testing.T) {
	for name, seeded := range map[string]option{"no seeds": seeds(), "itself": seeds(0), "the other seed refuses": seeds(0, 1)} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				m := w.start(0, w.ownDisk, seeded)
				assert.Must(t, m.WaitReady(w.within(time.Second)))
				m.setRate("100")
				assert.Must(t, m.Sync(w.within(time.Second)))
			})
		})
	}
}

func TestALoneMemberWithoutADiskCannotSync(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		m := w.start(0)
		m.setRate("100")
		began := time.Now()
		wantUnconfirmed(t, m.Sync(w.within(time.Minute)), "give this one a data directory")
		assert.Must(t, insight.Of(m.Node).AwaitKept(w.within(time.Minute)))
		assert.Equal(t, "the time of both calls", time.Since(began), 0)
	})
}

func TestAMemberSyncsToItsDiskAfterTheOthersHaveLeft(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		all := w.cluster(3, seeds(0, 1), w.ownDisk)
		all[2].leave()
		all[1].leave()
		time.Sleep(time.Second)
		all[0].setRate("200")
		assert.Must(t, all[0].Sync(w.within(time.Second)))
		all[0].leave()

		again := w.start(0, w.ownDisk, seeds(0, 1))
		assert.Must(t, again.WaitReady(w.within(15*time.Second)))
		again.setRate("300")
		assert.Must(t, again.Sync(w.within(15*time.Second)))
	})
}

func TestAnAnsweredWriteTakesOneRoundTrip(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		all := w.cluster(3, seeds(0, 1))
		for i := range 50 {
			began := time.Now()
			all[0].setRate(fmt.Sprint(i))
			assert.Must(t, insight.Of(all[0].Node).AwaitKept(w.within(time.Minute)))
			assert.Equal(t, "the time of the write", time.Since(began), 2*time.Millisecond)
			if all[1].rate() != fmt.Sprint(i) && all[2].rate() != fmt.Sprint(i) {
				t.Fatalf("no other member has write %d", i)
			}
		}
	})
}

func TestConcurrentWritesShareTheirMessages(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		const writers, writesEach = 20, 10
		all := w.cluster(3, seeds(0, 1))
		before := all[0].Stats().PacketsSent
		var running sync.WaitGroup
		for writer := range writers {
			running.Go(func() {
				for range writesEach {
					all[0].Map("m").Set(fmt.Sprint(writer), []byte("v"))
					if err := insight.Of(all[0].Node).AwaitKept(t.Context()); err != nil {
						t.Error(err)
					}
				}
			})
		}
		running.Wait()
		if sent := all[0].Stats().PacketsSent - before; sent > writers*writesEach/4 {
			t.Errorf("%d writes have taken %d packets", writers*writesEach, sent)
		}
	})
}

func TestAnAnsweredWriteDoesNotWaitForASilentMember(t *testing.T) {
	for silent := 1; silent <= 2; silent++ {
		inWorld(t, func(t *testing.T, w *world) {
			all := w.cluster(3, seeds(0, 1))
			all[silent].powerOff()
			for i := range 20 {
				all[0].setRate(fmt.Sprint(i))
				assert.Must(t, insight.Of(all[0].Node).AwaitKept(w.within(50*time.Millisecond)))
				assert.Equal(t, "the rate of the other member", all[3-silent].rate(), fmt.Sprint(i))
			}
		})
	}
}

func TestTheDiskAnswersAWriteBehindACut(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		all := w.cluster(2, seeds(0, 1), w.ownDisk)
		w.cutOff(0)
		for range 2 { // The other member is first alive, and then down.
			all[0].setRate("200")
			assert.Must(t, insight.Of(all[0].Node).AwaitKept(w.within(50*time.Millisecond)))
			time.Sleep(time.Minute)
		}
	})
}

func TestAWriteBehindACutIsNotAnsweredWithoutADisk(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		all := w.cluster(2, seeds(0, 1))
		w.cutOff(0)
		time.Sleep(time.Minute)
		all[0].setRate("200")
		wantUnconfirmed(t, insight.Of(all[0].Node).AwaitKept(w.within(10*time.Second)), "start one")
	})
}

func TestCloseSendsTheLastWrites(t *testing.T) {
	for name, waitsUntilReady := range map[string]bool{"once ready": true, "while joining": false} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				all := w.cluster(2, seeds(0, 1))
				job := w.start(2, seeds(0, 1))
				if waitsUntilReady {
					assert.Must(t, job.WaitReady(w.within(time.Minute)))
				}
				job.setRate("200")
				assert.Must(t, job.Close())
				time.Sleep(time.Minute)
				wantRate(t, "200", all...)
			})
		})
	}
}

func TestCloseWaitsOnlyForWritesAndAtMostASecond(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		all := w.cluster(2, seeds(0, 1))
		w.cutOff(0)
		all[0].setRate("200")
		for i, want := range []time.Duration{time.Second, 0} {
			began := time.Now()
			assert.Must(t, all[i].Close())
			assert.Equal(t, "the time of Close", time.Since(began), want)
		}
	})
}

func TestAMemberThatHasFoundNobodyLeavesAfterARoundTrip(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		m := w.start(1, seeds(0), w.ownDisk)
		m.setRate("100")
		m.Broadcast([]byte("hello"))
		time.Sleep(time.Minute)
		began := time.Now()
		assert.Must(t, m.Leave(t.Context()))
		assert.Must(t, m.Close())
		assert.AtMost(t, "the time of the shutdown", time.Since(began), 500*time.Millisecond)
	})
}
