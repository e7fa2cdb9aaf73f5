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
	r.joined(false)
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
