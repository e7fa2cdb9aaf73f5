package memberlist

import (
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/mlwire"
)

func hasPort(all []*machine, port uint16) func() bool {
	return func() bool {
		return !slices.ContainsFunc(all, func(m *machine) bool {
			return !slices.ContainsFunc(m.Members(), func(n *Node) bool { return n.Port == port })
		})
	}
}

func TestMemberThatIsBackAtAnotherAddressGetsItsNameWithTheVerdict(t *testing.T) {
	for _, reclaim := range []time.Duration{0, 10 * time.Second} {
		inWorld(t, func(t *testing.T, w *world) {
			all := w.cluster(5, func(m *machine) { m.conf.DeadNodeReclaimTime = reclaim })
			all[4].link.silent.Store(true)
			w.join(w.start(9, named("m4")), all[0])
			until(time.Minute, func() bool { return all[0].leaves.Load() > 0 })
			if took := until(time.Minute, hasPort(all[:4], 1009)); took < reclaim-time.Second || took > reclaim+5*time.Second {
				t.Errorf("with a time to reclaim of %v it took %v", reclaim, took)
			}
		})
	}
}

// Originals that come to the verdict later gossip it, and it must not hit the new process.
func TestMemberAtAnotherAddressIsTakenWithAHigherIncarnationThanTheDeadOne(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		all := w.cluster(3, func(m *machine) { m.conf.DeadNodeReclaimTime = time.Second })
		incarnation := func() (n uint32) {
			all[0].step(func() { n = all[0].bridge.peers.byName["m2"].Incarnation })
			return n
		}
		moved := w.join(w.start(9, named("m2")), all[0])
		for range 5 {
			if err := all[2].UpdateNode(time.Minute); err != nil {
				t.Fatal(err)
			}
		}
		all[2].link.silent.Store(true)
		moved.link.noUDP.Store(true) // it does not hear of the verdict
		dead := incarnation()
		until(time.Minute, func() bool { return all[0].leaves.Load() > 0 })
		moved.link.noUDP.Store(false)
		if until(time.Minute, hasPort(all[:1], 1009)); incarnation() <= dead {
			t.Errorf("it has %d, and the dead one had %d", incarnation(), dead)
		}
	})
}

func TestClaimOfAProcessThatIsGoneIsDropped(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		all := w.cluster(3)
		all[2].link.silent.Store(true)
		w.join(w.start(9, named("m2")), all[0]).link.silent.Store(true)
		if took := until(time.Minute, hasPort(all[:1], 1009)); took < time.Minute {
			t.Error("it was taken after", took)
		}
	})
}

// A filter is a transport that loses some of the datagrams that it writes.
type filter struct {
	*link
	loses func(to string, m mlwire.Message) bool
}

func losing(loses func(to string, m mlwire.Message) bool) func(*machine) {
	return func(m *machine) { m.conf.Transport = filter{m.link, loses} }
}

func (f filter) WriteTo(b []byte, addr string) (time.Time, error) {
	messages, err := new(mlwire.Layers).ParseDatagram(nil, b)
	if err != nil || slices.ContainsFunc(messages, func(m mlwire.Message) bool { return f.loses(addr, m) }) {
		return time.Now(), err
	}
	return f.link.WriteTo(b, addr)
}

func TestRequestToRaiseTheIncarnationIsRepeated(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		var lost atomic.Int64
		all := w.cluster(3, losing(func(to string, m mlwire.Message) bool {
			return to == "127.0.0.1:1009" && m.Kind == mlwire.Suspect && lost.Add(1) < maxLooks-1
		}))
		all[2].link.silent.Store(true)
		moved := w.join(w.start(9, named("m2"), losing(func(string, mlwire.Message) bool { return true })), all[0])
		own, isValid := all[0].askClaimant(&mlwire.Member{Name: "m2", Addr: moved.link.addr.IP, Port: 1009}, 5)
		if !isValid || own.Incarnation != 6 {
			t.Errorf("valid %t, at %d", isValid, own.Incarnation)
		}
	})
}

// An original passes no claim on, so most members never get its alive message.
func TestPingOfAMovedMemberIsAClaim(t *testing.T) {
	for name, want := range map[string]bool{"a": true, "": false} {
		r, moved := newRig(t), member("c", 1)
		r.hear("alive", member("b", 1))
		r.handlePing(&mlwire.Message{Kind: mlwire.Ping, Member: mlwire.Member{Name: name}, SourceNode: "b", SourceAddr: moved.Addr, SourcePort: moved.Port}, target{}, nil)
		if claim := r.peers.byName["b"].claim; (claim != nil) != want || want && !net.IP(claim.Addr).Equal(moved.Addr) {
			t.Errorf("after a ping for %q: %+v", name, claim)
		}
	}
}

// A moved member gets no gossip before it has its name. But gossip may come from a namesake in
// another cluster, whose suspicion of the last owner of our address we must not refute.
func TestAckForAClaimantRefutesOnlyIfItHasJoined(t *testing.T) {
	for _, hasJoined := range []bool{true, false} {
		r, moved := newRig(t), member("b", 1)
		r.hear("alive", member("b", 1))
		if moved.Port++; hasJoined {
			r.handleEntry(moved)
		}
		r.hear("alive", moved)
		r.hear("suspect from b", member("a", 1))
		r.sent = nil
		r.handlePing(&mlwire.Message{Kind: mlwire.Ping, Member: mlwire.Member{Name: "a"}, SourceNode: "b", SourceAddr: moved.Addr, SourcePort: moved.Port}, target{}, nil)
		if r.hasSent(mlwire.Alive, "a") != hasJoined {
			t.Errorf("joined %t: %+v", hasJoined, r.sent)
		}
	}
}

func TestOnlyAMemberThatLivesOnBothSidesVouchesForAClaim(t *testing.T) {
	r, dead := newRig(t), member("b", 1)
	r.hear("alive", member("b", 1))
	r.hear("alive", member("c", 1))
	r.hear("left", member("c", 1))
	dead.State = int(StateDead)
	for entry, want := range map[*mlwire.Member]bool{member("a", 1): true, member("b", 1): true, dead: false, member("c", 1): false, member("d", 1): false} {
		if r.isAliveHereToo(*entry) != want {
			t.Errorf("%+v", entry)
		}
	}
}

func TestMovedMemberIsKnownWithTheVerdictThoughNobodyPassesItOn(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		noGossip := losing(func(_ string, m mlwire.Message) bool { return m.Kind == mlwire.Alive && m.Port == 1099 })
		all := w.cluster(30, noGossip)
		all[29].link.silent.Store(true)
		w.join(w.start(99, named("m29"), noGossip), all[0])
		until(time.Minute, func() bool {
			return !slices.ContainsFunc(all[:29], func(m *machine) bool { return m.leaves.Load() == 0 })
		})
		if took := until(time.Minute, hasPort(all[:29], 1099)); took > 5*time.Second {
			t.Error("it took", took)
		}
	})
}

func TestMemberThatTakesAMovedOneTellsTheOthers(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		var told [30]atomic.Bool
		all := w.cluster(len(told), func(m *machine) {
			isSeed := m.conf.Name == "m0"
			losing(func(to string, message mlwire.Message) bool {
				if i := int(netip.MustParseAddrPort(to).Port()) - 1000; isSeed && message.Port == 1099 && message.Kind == mlwire.Alive && i < len(told) {
					told[i].Store(true)
				}
				return false
			})(m)
		})
		all[29].link.silent.Store(true)
		w.join(w.start(99, named("m29"), losing(func(string, mlwire.Message) bool { return true })), all[0])
		until(time.Minute, hasPort(all[:1], 1099))
		synctest.Wait()
		for i := 1; i < 29; i++ {
			if !told[i].Load() {
				t.Error("it has not told member", i)
			}
		}
	})
}

// Each look makes the program give all its state.
func TestFewMembersReadTheListOfAMovedOne(t *testing.T) {
	long.Only(t)
	inWorld(t, func(t *testing.T, w *world) {
		all := w.cluster(40, func(m *machine) { m.conf.PushPullInterval = 0 })
		all[39].link.silent.Store(true)
		var looks atomic.Int64
		w.join(w.start(99, named("m39"), func(m *machine) {
			m.conf.PushPullInterval, m.state = 0, func() []byte { looks.Add(1); time.Sleep(10 * time.Millisecond); return nil }
		}), all[0])
		if took := until(time.Minute, hasPort(all[:39], 1099)); took > 15*time.Second || looks.Load() > 13 {
			t.Error(looks.Load(), "looks in", took)
		}
	})
}

// Two clusters may have the same names, as two StatefulSets do. One member of ours gets the address
// of its namesake, for which the other cluster still looks.
func TestPingsOfANamesakeMergeNoClusters(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		theirs := w.cluster(4)
		ours := []*machine{w.start(10, named("m0")), w.start(11, named("m1")), w.start(13)}
		w.join(ours[1], w.join(ours[2], ours[0]))
		theirs[2].link.silent.Store(true)
		time.Sleep(10 * time.Second)
		w.join(w.start(2), ours[0])
		time.Sleep(12 * time.Second)
		if err := errors.Join(ours[1].Leave(time.Second), ours[1].Shutdown()); err != nil {
			t.Fatal(err)
		}
		if time.Sleep(2 * time.Minute); ours[0].NumMembers() != 3 || theirs[0].NumMembers() != 3 {
			t.Error(ours[0].Members(), theirs[0].Members())
		}
	})
}

type refusesPort uint16

func (port refusesPort) NotifyAlive(n *Node) error {
	if n.Port == uint16(port) {
		return errors.New("not welcome")
	}
	return nil
}

func TestPingsOfARefusedProcessBringOneCheckForEachMember(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		all := w.cluster(5, func(m *machine) { m.conf.Alive = refusesPort(1099) })
		all[4].link.silent.Store(true)
		var looks atomic.Int64
		w.join(w.start(99, named("m4"), func(m *machine) {
			m.conf.PushPullInterval, m.state = 0, func() []byte { looks.Add(1); return nil }
		}), all[0])
		if time.Sleep(time.Minute); looks.Load() > 1+4*2 || all[0].NumMembers() != 4 {
			t.Error(looks.Load(), "looks;", all[0].Members())
		}
	})
}

func TestWriteThatHangsDoesNotHoldUpThePingsOfAClaim(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		all := w.cluster(12)
		var pinged sync.Map
		w.join(w.start(99, named("m11"), losing(func(to string, m mlwire.Message) bool {
			if pinged.Store(to, true); to < "127.0.0.1:1004" {
				time.Sleep(10 * time.Second)
			}
			return m.Kind != mlwire.Ping
		}), func(m *machine) { m.conf.GossipNodes = 0 }), all[0])
		time.Sleep(3 * time.Second)
		for _, m := range all[:11] {
			if _, ok := pinged.Load(m.link.addr.String()); !ok {
				t.Error(m.conf.Name, "was not pinged")
			}
		}
	})
}
