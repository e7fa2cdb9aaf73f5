package memberlist

import (
	"slices"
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

func TestReceiversComeInRoundsWhoseOrderChanges(t *testing.T) {
	r := newRig(t)
	for _, name := range []string{"b", "c", "d", "e", "f", "g"} {
		r.hear("alive", member(name, 1))
	}
	firsts := map[target]bool{}
	for range 200 {
		round := map[target]bool{}
		for i, to := range append(r.peers.nextInTurn(3), r.peers.nextInTurn(3)...) {
			if round[to] = true; i == 0 {
				firsts[to] = true
			}
		}
		if len(round) != 6 {
			t.Fatal("a round has", round)
		}
	}
	if len(firsts) != 6 {
		t.Error("only these are ever first:", firsts)
	}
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

func TestVerdictOfAMemberThatWasCutOffIsOnlyAnAccusation(t *testing.T) {
	r := newRig(t)
	r.hear("alive", member("b", 1))
	r.pass(time.Minute)
	r.hear("alive", member("c", 1))
	r.peers.byName["c"].began = 1 // or the verdict would be stale
	r.sent = nil
	r.hear("suspect from c", member("b", 1))
	if r.pass(time.Second); r.hasSent(mlwire.Dead, "b") || !r.hasSent(mlwire.Suspect, "b") {
		t.Errorf("%+v", r.sent)
	}
}

func TestAckOfADeadMemberCountsIfItHasJustJoined(t *testing.T) {
	r := newRig(t)
	r.hear("alive", member("b", 1))
	for len(r.events) < 2 {
		r.pass(time.Second)
	}
	r.pass(5 * time.Second)
	r.sent = nil
	r.hear("alive", member("b", 1))
	if r.isAckOfTheDead(mlwire.Message{Kind: mlwire.Ack, SeqNo: r.takePings("b")[0].SeqNo}) {
		t.Error("its refutation would be ignored")
	}
}

func TestLastGoodbyeHasThoseOfMembersThatLeaveToo(t *testing.T) {
	r := mixedRig(t)
	r.pass(time.Second)
	r.leave()
	r.hear("left", member("b", 3))
	r.sent = nil
	if r.send(target{}, r.goodbyes()); len(r.sent) != 2 || !r.hasSent(mlwire.Dead, "a") || !r.hasSent(mlwire.Dead, "b") {
		t.Errorf("%+v", r.sent)
	}
}

func TestRefutationOfADeadMemberCountsOnceItJoins(t *testing.T) {
	r := newRig(t)
	r.hear("alive", member("b", 1))
	r.pass(time.Minute)
	r.keepRefutation(member("b", 2))
	r.peers.byName["b"].since = r.now // it is not forgotten
	if r.hear("alive", member("b", 1)); !slices.Equal(r.events, []string{"join b", "leave b", "join b"}) || r.peers.byName["b"].Incarnation != 2 {
		t.Error(r.events)
	}
}
