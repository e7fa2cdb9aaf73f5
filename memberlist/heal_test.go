package memberlist

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/mlwire"
)

func named(name string) func(*machine) { return func(m *machine) { m.conf.Name = name } }

func allKnow(all []*machine, count int) func() bool {
	return func() bool {
		synctest.Wait()
		return !slices.ContainsFunc(all, func(m *machine) bool { return m.NumMembers() != count })
	}
}

func TestPeriodicPushPullDoesNotReachTheNextOwnerOfAnAddress(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		ours := w.cluster(2, overTCP, func(m *machine) { m.conf.PushPullInterval = time.Second })
		ours[1].link.silent.Store(true)
		theirs := []*machine{w.start(10), w.start(1, named("stranger"))}
		w.join(theirs[1], theirs[0])
		time.Sleep(3 * time.Minute)
		if !allKnow(theirs, 2)() || ours[0].NumMembers() != 1 {
			t.Error(ours[0].Members(), theirs[0].Members())
		}
	})
}

func TestHealingJoinsNoMemberAmongStrangers(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		ours := w.cluster(3)
		ours[2].link.silent.Store(true)
		time.Sleep(5 * time.Minute)
		theirs := []*machine{w.start(10), w.start(2)}
		w.join(theirs[1], theirs[0])
		time.Sleep(2 * time.Minute)
		if !allKnow(theirs, 2)() || !allKnow(ours[:2], 2)() || ours[0].journal.count(errStranger.Error()) != 1 {
			t.Error(ours[0].Members(), theirs[0].Members(), ours[0].journal.count(errStranger.Error()))
		}
	})
}

func TestHealingFindsAMemberThatWasCutOffOrRestarted(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		inWorld(t, func(t *testing.T, w *world) {
			all := w.cluster(3)
			all[2].link.silent.Store(true)
			time.Sleep(5 * time.Minute)
			if restarts {
				all[2] = w.start(2)
			}
			all[2].link.silent.Store(false)
			if took := until(time.Minute, allKnow(all, 3)); took > 15*time.Second+aloneTime {
				t.Errorf("restarted %v: it took %v", restarts, took)
			}
		})
	}
}

func TestViewsAreRightSoonAfterAllHaveRestarted(t *testing.T) {
	long.Only(t)
	const size = 20
	for range 3 {
		inWorld(t, func(t *testing.T, w *world) {
			all := w.cluster(size)
			for i, m := range all {
				if err := errors.Join(m.Leave(time.Second), m.Shutdown()); err != nil {
					t.Fatal(err)
				}
				if all[i] = w.start(i); i > 0 {
					w.join(all[i], all[0])
				}
				time.Sleep(150 * time.Millisecond)
			}
			time.Sleep(6 * time.Second)
			if wrong := slices.DeleteFunc(all, func(m *machine) bool { return m.NumMembers() == size }); len(wrong) > 0 {
				t.Error(len(wrong), "views are wrong")
			}
		})
	}
}

func TestHealingWaitsForAProcessThatIsAboutToJoinOthers(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		ours := w.cluster(2)
		ours[1].link.silent.Store(true)
		time.Sleep(2 * time.Minute)
		other, asked := w.start(10), make(chan struct{}, 100)
		next := w.start(1, func(m *machine) { m.state = func() []byte { asked <- struct{}{}; return nil } })
		<-asked
		time.Sleep(time.Second)
		w.join(next, other)
		if time.Sleep(time.Minute); other.NumMembers() != 2 || ours[0].NumMembers() != 1 {
			t.Error(ours[0].Members(), other.Members())
		}
	})
}

func TestClaimOfAProcessThatIsNowInAnotherClusterIsDropped(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		ours := w.cluster(3)
		claimant := w.join(w.start(9, named("m2")), ours[0])
		synctest.Wait() // the acks for its pings arrive, before another process has its address
		claimant.link.silent.Store(true)
		other := w.start(10)
		w.join(w.start(9, named("m2")), other)
		ours[2].link.silent.Store(true)
		if time.Sleep(2 * time.Minute); other.NumMembers() != 2 || !allKnow(ours[:2], 2)() {
			t.Error(ours[0].Members(), other.Members())
		}
	})
}

// An original adds its gossip to each ack, whoever has asked.
func TestGossipInTheAckOfADeadMemberBringsNoStrangers(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		var wire tap
		dead := w.start(0)
		m := w.join(w.start(1, wire.attach), dead)
		dead.link.silent.Store(true)
		until(time.Minute, func() bool { return m.NumMembers() == 1 })
		time.Sleep(2 * time.Second)
		wire.take()
		time.Sleep(20 * time.Second)
		asked, err := new(mlwire.Layers).ParseDatagram(nil, wire.take()[0].data)
		if err != nil || asked[0].Kind != mlwire.Ping {
			t.Fatal(asked, err)
		}
		namesake := dead.bridge.self.Member
		namesake.Incarnation += 2
		m.handleDatagram(&Packet{From: dead.link.addr}, []mlwire.Message{
			{Kind: mlwire.Ack, SeqNo: asked[0].SeqNo}, {Kind: mlwire.Alive, Member: namesake}, {Kind: mlwire.Alive, Member: *member("x", 1)},
		})
		if m.NumMembers() != 1 {
			t.Error(m.Members())
		}
	})
}

// It may be in another cluster by now, and still look for us.
func TestAckOfADeadMemberIsDoubtedEvenIfItPingsUs(t *testing.T) {
	r, b := newRig(t), member("b", 1)
	r.hear("alive", b)
	r.pass(25 * time.Second)
	pings := r.takePings("b")
	r.handlePing(&mlwire.Message{Kind: mlwire.Ping, Member: mlwire.Member{Name: "a"}, SourceNode: "b", SourceAddr: b.Addr, SourcePort: b.Port}, target{}, nil)
	if !r.isAckOfTheDead(mlwire.Message{Kind: mlwire.Ack, SeqNo: pings[len(pings)-1].SeqNo}) {
		t.Error("its gossip would count")
	}
}

func TestLoneMemberThatPingsUsByNameIsJoinedAtOnce(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		all := w.cluster(2)
		all[1].link.silent.Store(true)
		time.Sleep(time.Minute)
		all[1].link.silent.Store(false)
		if _, err := all[1].Ping("m0", all[0].link.addr); err != nil {
			t.Fatal(err)
		}
		if took := timed(func() { all[0].heal(all[1].LocalNode().FullAddress(), true) }); took > time.Second || until(time.Second, allKnow(all, 2)) >= time.Second {
			t.Error("it took", took, all[0].Members(), all[1].Members())
		}
	})
}

func TestPingOfTheLastProcessSparesTheNextOneNoWait(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		all, other := w.cluster(2), w.start(10)
		all[1].link.silent.Store(true)
		time.Sleep(time.Minute)
		all[0].step(func() { all[0].bridge.handlePing(all[1].bridge.self.ping("m0", 1), target{}, nil) })
		time.Sleep(time.Second)
		next := w.start(1)
		go all[0].heal(next.LocalNode().FullAddress(), true)
		time.Sleep(3 * time.Second)
		w.join(next, other)
		if time.Sleep(time.Minute); other.NumMembers() != 2 {
			t.Error(other.Members())
		}
	})
}

// Serf takes a member for failed if a push/pull overtakes its intent to leave, and in a rollout one
// leaves just after another has joined.
func TestCatchingUpExchangesMembersOnly(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		var merges atomic.Int64
		all := w.cluster(2, func(m *machine) {
			m.conf.PushPullInterval = time.Hour
			m.state, m.onMerge = func() []byte { return []byte{1} }, func([]byte) { merges.Add(1) }
		})
		all[1].step(func() { all[1].bridge.handleAlive(member("x", 1)); all[1].bridge.core.Steer(func(int) {}) }) // no gossip
		merges.Store(0)
		all[0].catchUp()
		if synctest.Wait(); merges.Load() != 0 || all[0].NumMembers() != 3 {
			t.Error(merges.Load(), "merges;", all[0].Members())
		}
	})
}

func withoutHealing(m *machine) { m.conf.DisableHealing = true }

func TestProcessThatIsRestartedAloneStaysAloneIfEitherSideDisablesHealing(t *testing.T) {
	long.Only(t)
	off := []func(*machine){withoutHealing}
	for name, options := range map[string]struct{ cluster, process []func(*machine) }{
		"both": {off, off}, "cluster": {cluster: off}, "process": {process: off},
	} {
		for _, away := range []time.Duration{10 * time.Second, 5 * time.Minute} {
			t.Run(fmt.Sprint(name, " after ", away), func(t *testing.T) {
				inWorld(t, func(t *testing.T, w *world) {
					all := w.cluster(4, options.cluster...)
					all[3].Shutdown()
					time.Sleep(away)
					all[3] = w.start(3, options.process...)
					if time.Sleep(10 * time.Minute); all[3].NumMembers() != 1 || !allKnow(all[:3], 3)() {
						t.Fatal(all[0].Members(), all[3].Members())
					}
					if n := all[0].journal.count(errDeclined.Error()); n > 4 {
						t.Errorf("it was asked %d times", n)
					}
					if w.join(all[3], all[0]); until(time.Minute, allKnow(all, 4)) > time.Second {
						t.Error("its Join took too long to spread")
					}
				})
			})
		}
	}
}

func TestPartitionLastsAndTheDeadGetNoTrafficWithoutHealing(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		var wire tap
		m := w.start(0, withoutHealing, wire.attach)
		other := w.join(w.start(1, withoutHealing), m)
		other.link.silent.Store(true)
		time.Sleep(time.Minute)
		other.link.silent.Store(false)
		wire.take()
		time.Sleep(10 * time.Minute)
		if sent := wire.take(); len(sent) > 0 || !allKnow([]*machine{m, other}, 1)() {
			t.Error(len(sent), "writes;", m.Members(), other.Members())
		}
	})
}

func TestLoneProcessThatAnswersForASuspectIsNotJoinedWithoutHealing(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		all := w.cluster(4, withoutHealing)
		all[3].Shutdown()
		until(time.Minute, func() bool { return all[0].stats().Suspect > 0 })
		next := w.start(3)
		all[0].heal(next.LocalNode().FullAddress(), false)
		if next.NumMembers() != 1 {
			t.Error(next.Members())
		}
	})
}
