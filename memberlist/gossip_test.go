package memberlist

import (
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/mlwire"
)

func TestGoodbyeThatFoundNoReceiverIsNotSentToLaterMembers(t *testing.T) {
	for wait, isSent := range map[time.Duration]bool{time.Second: true, time.Minute: false} {
		r := newRig(t)
		r.hear("alive", member("b", 1))
		r.hear("left", member("b", 1))
		r.pass(wait)
		r.sent = nil
		r.hear("alive", member("c", 1))
		if r.pass(time.Second); r.hasSent(mlwire.Dead, "b") != isSent {
			t.Errorf("after %v: %+v", wait, r.sent)
		}
	}
}

func TestLongGossipIntervalDoesNotDelayAVerdict(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		all := w.cluster(5, func(m *machine) { m.conf.GossipInterval = time.Minute })
		all[4].link.silent.Store(true)
		if took := until(time.Hour, func() bool { return all[0].NumMembers() == 4 }); took > 15*time.Second {
			t.Error(took)
		}
	})
}

func TestBroadcastsGoToAllMembersInTurn(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		all := w.cluster(6)
		var left atomic.Int64
		w.join(w.start(6, func(m *machine) {
			m.broadcasts = func() [][]byte {
				if left.Add(-1) < 0 {
					return nil
				}
				return [][]byte{{1}}
			}
		}), all[0])
		time.Sleep(time.Second)
		left.Store(int64(len(all)))
		if time.Sleep(time.Second); slices.ContainsFunc(all, func(m *machine) bool { return m.messages.Load() != 1 }) {
			t.Error("six transmissions have not reached six members")
		}
	})
}

func TestMemberThatHasJustJoinedCatchesUpOnceIfOthersJoinToo(t *testing.T) {
	r := newRig(t)
	for _, name := range []string{"b", "c", "d", "e"} {
		r.hear("alive", member(name, 1))
	}
	r.joined(false, 0)
	for i, name := range []string{"f", "g"} {
		if r.pass(2 * time.Second); r.catchUps != i {
			t.Errorf("%d push/pulls before %s joins", r.catchUps, name)
		}
		r.hear("alive", member(name, 1))
	}
	if r.pass(2 * time.Second); r.catchUps != 1 {
		t.Error(r.catchUps, "push/pulls")
	}
}

func TestUpdateDoesNotWaitForGossipUntilItsTimeout(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		all := w.cluster(5, func(m *machine) { m.conf.GossipNodes = 0 })
		all[0].meta.Add(1)
		if err := all[0].UpdateNode(100 * time.Millisecond); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		for _, m := range all {
			if !slices.ContainsFunc(m.Members(), func(n *Node) bool { return string(n.Meta) == "1" }) {
				t.Error(m.conf.Name, "lacks it")
			}
		}
	})
}

func TestMemberWhoseMergeWasSlowLearnsWhoJoinedMeanwhile(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		slow := func(m *machine) { m.conf.Merge = slowMerge{} }
		seed, other := w.start(0, slow), w.start(1)
		time.AfterFunc(time.Second, func() {
			seed.step(func() { seed.bridge.handleAlive(&other.bridge.self.Member) })
			seed.step(func() { seed.bridge.core.Steer(func(int) {}) }) // no gossip
		})
		m := w.join(w.start(2, slow), seed)
		if time.Sleep(100 * time.Millisecond); m.NumMembers() != 3 {
			t.Error(m.Members())
		}
	})
}

func TestMemberWithoutUDPIsPingedOverTCPWhileAcksAreSlow(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		all := w.cluster(3)
		all[1].link.slowWrites(300 * time.Millisecond)
		time.Sleep(10 * time.Second)
		all[2].link.noUDP.Store(true)
		if time.Sleep(time.Minute); all[0].stats().ProbesFailed > 0 || all[0].leaves.Load() > 0 {
			t.Errorf("%+v", all[0].stats())
		}
	})
}
