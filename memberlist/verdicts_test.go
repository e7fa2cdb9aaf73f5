package memberlist

import (
	"errors"
	"math"
	"net"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/mlwire"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/stream"
)

func TestSmallClusterWaitsForNoConfirmations(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		all := w.cluster(3)
		all[1].link.silent.Store(true)
		all[2].link.silent.Store(true)
		if took := until(time.Minute, allKnow(all[:1], 1)); took > 12*time.Second {
			t.Error("the last of three knew after", took)
		}
	})
}

// accuse sends a dead message about a member to another one.
func accuse(t *testing.T, from, about, to *machine) {
	t.Helper()
	dead := mlwire.Message{Kind: mlwire.Dead, Member: mlwire.Member{Name: about.conf.Name, Incarnation: 1}, From: from.conf.Name}
	if _, err := from.link.WriteTo(dead.Append(nil), to.link.addr.String()); err != nil {
		t.Fatal(err)
	}
}

func TestDeadMessageWaitsForABoundedTime(t *testing.T) {
	for _, interval := range []time.Duration{0, time.Hour} {
		inWorld(t, func(t *testing.T, w *world) {
			start := func(n int) *machine {
				return w.start(n, func(m *machine) { m.conf.ProbeInterval, m.conf.GossipNodes = interval, 0 })
			}
			judge, living, dead := start(0), start(1), start(2)
			var state NodeStateType
			judge.onEvent = func(_ NodeEventType, n *Node) {
				judge.step(func() { state = NodeStateType(judge.bridge.peers.byName[n.Name].State) })
			}
			w.join(living, judge)
			w.join(dead, judge)
			dead.link.silent.Store(true)
			accuse(t, living, dead, judge)
			accuse(t, judge, living, judge)
			took := until(time.Minute, func() bool { return judge.leaves.Load() > 0 })
			synctest.Sleep(time.Minute)
			if took > 16*time.Second || judge.leaves.Load() != 1 || state != StateDead {
				t.Errorf("every %v: %d deaths, the first after %v, in state %v", interval, judge.leaves.Load(), took, state)
			}
		})
	}
}

func TestAckOfAMemberThatLeavesTooConfirmsNoGoodbye(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		all := w.cluster(8, func(m *machine) { m.link.slowWrites(time.Millisecond) })
		var leaving sync.WaitGroup
		for _, m := range all[1:] {
			leaving.Go(func() {
				if err := errors.Join(m.Leave(20*time.Second), m.Shutdown()); err != nil {
					t.Error(err)
				}
			})
		}
		leaving.Wait()
		if took := until(time.Minute, allKnow(all[:1], 1)); took > time.Second {
			t.Error("the one that stays knew after", took)
		}
	})
}

func TestUpdateThatIsReplacedIsDone(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		m := w.cluster(3, func(m *machine) { m.conf.GossipInterval, m.conf.RetransmitMult = time.Second, 30 })[0]
		var first error
		var running sync.WaitGroup
		running.Go(func() { first = m.UpdateNode(time.Second) })
		synctest.Wait()
		second := m.UpdateNode(2 * time.Second)
		if running.Wait(); first != nil || second == nil {
			t.Errorf("the first: %v; the second, which is still being sent: %v", first, second)
		}
	})
}

func TestUpdateGoesOnAfterTheShortestTimeout(t *testing.T) {
	a, b := create(t, nil, "a", func(c *Config) { c.Delegate = new(machine) }), make(chan NodeEvent, 4)
	if err := join(create(t, nil, "b", func(c *Config) { c.Events = &ChannelEventDelegate{b} }), a); err != nil {
		t.Fatal(err)
	}
	a.config.Delegate.(*machine).meta.Store(7)
	if a.UpdateNode(time.Nanosecond) == nil {
		t.Error("it was gossiped within a nanosecond")
	}
	for late := time.After(time.Minute); ; {
		select {
		case e := <-b:
			if string(e.Node.Meta) == "7" {
				return
			}
		case <-late:
			t.Fatal("the update is lost")
		}
	}
}

func TestQueueOfAnyDepthTakesMessages(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		all := w.cluster(2, func(m *machine) { m.conf.HandoffQueueDepth = math.MaxInt })
		err := all[0].SendBestEffort(all[1].LocalNode(), []byte{1})
		if synctest.Wait(); err != nil || all[1].messages.Load() != 1 {
			t.Error(all[1].messages.Load(), err)
		}
	})
}

// A stuck transport has the port of a paused process: its system accepts connections.
type stuck struct {
	*link
	streams chan net.Conn
}

func (s stuck) StreamCh() <-chan net.Conn { return s.streams }

func TestHelpersDoNotAccuseAPausedProcess(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		all := w.cluster(8)
		paused := w.join(w.start(8, func(m *machine) { m.conf.Transport = stuck{m.link, nil} }), all[0])
		time.Sleep(10 * time.Second)
		paused.link.noUDP.Store(true)
		until(time.Minute, func() bool { return all[0].stats().Suspect > 0 })
		var accusers, failedProbes int
		for _, m := range all {
			accusers += m.journal.count("no acks received")
			failedProbes += int(m.stats().ProbesFailed)
		}
		if accusers == 0 || accusers > failedProbes {
			t.Errorf("%d accusers after %d failed probes", accusers, failedProbes)
		}
	})
}

// A refusing is a transport whose dials fail while the other machine is silent.
type refusing struct {
	*link
	err error
}

func (r refusing) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	if r.reach(addr) == nil {
		return nil, r.err
	}
	return r.link.DialTimeout(addr, timeout)
}

func TestFirewallThatRejectsForAMomentKillsNobody(t *testing.T) {
	for err, want := range map[error]int64{syscall.ECONNREFUSED: 1, errors.Join(stream.ErrRejected, syscall.ECONNREFUSED): 0} {
		inWorld(t, func(t *testing.T, w *world) {
			all := w.cluster(3, func(m *machine) { m.conf.Transport = refusing{m.link, err} })
			all[2].link.silent.Store(true)
			time.Sleep(3 * time.Second)
			all[2].link.silent.Store(false)
			if time.Sleep(time.Minute); all[0].leaves.Load() != want {
				t.Errorf("%d deaths after %q", all[0].leaves.Load(), err)
			}
		})
	}
}

// A lateRejecting is a transport whose streams open while the other machine is silent, and fail at
// their first write.
type lateRejecting struct{ *link }

type rejectedConn struct{ net.Conn }

func (rejectedConn) Write([]byte) (int, error) { return 0, syscall.ECONNREFUSED }

func (l lateRejecting) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	if l.reach(addr) != nil {
		return l.link.DialTimeout(addr, timeout)
	}
	conn, _ := net.Pipe()
	return rejectedConn{conn}, nil
}

// Linux reports so that a firewall has rejected the last packet of the handshake.
func TestRefusalOnAnOpenStreamKillsNobody(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		all := w.cluster(3, func(m *machine) { m.conf.Transport = lateRejecting{m.link} })
		all[2].link.silent.Store(true)
		time.Sleep(3 * time.Second)
		all[2].link.silent.Store(false)
		if time.Sleep(time.Minute); all[0].leaves.Load() != 0 {
			t.Error(all[0].leaves.Load(), "deaths")
		}
	})
}

// An original refutes a suspicion only once. If that was lost, its answer to the last notice has no
// refutation, and only its list can save it. The verdict follows that notice by a quarter of a
// round trip.
func TestLostRefutationIsFetchedBeforeTheVerdict(t *testing.T) {
	for name, option := range map[string]func(*machine){"LAN": func(*machine) {}, "TCP": overTCP} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				all := w.cluster(2, option)
				judge, suspect := all[0], all[1]
				suspect.link.noUDP.Store(true)
				suspect.step(func() {
					suspect.bridge.self.Incarnation++
					suspect.bridge.self.redescribe()
				})
				judge.step(func() {
					p, _ := judge.bridge.find(suspect.conf.Name)
					judge.bridge.apply(p.record(swim.Suspect), false)
					judge.repair(p.target)
				})

				time.Sleep(judge.conf.protocol().RoundTrip/4 - time.Millisecond)

				var state swim.State
				judge.step(func() { _, state = judge.bridge.find(suspect.conf.Name) })
				if state != swim.Alive {
					t.Errorf("The member is %v when the verdict is due, want alive.", state)
				}
			})
		})
	}
}
