package memberlist

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// A gate is a link whose writes first pass a function, which may wait or refuse.
type gate struct {
	*link
	pass func(addr string) error
}

func (g gate) WriteTo(b []byte, addr string) (time.Time, error) {
	if err := g.pass(addr); err != nil {
		return time.Time{}, err
	}
	return g.link.WriteTo(b, addr)
}

func gated(pass func(addr string) error) func(*machine) {
	return func(m *machine) { m.conf.Transport = gate{m.link, pass} }
}

func chatty(m *machine) { m.broadcasts = func() [][]byte { return [][]byte{{1}} } }

func TestProbesDoNotWaitBehindBroadcasts(t *testing.T) {
	for name, slow := range map[string]func(*machine){
		"writes overlap": func(m *machine) { m.link.slowWrites(400 * time.Millisecond) },
		"one write at a time": func(m *machine) {
			busy := make(chan struct{}, 1)
			gated(func(string) error {
				busy <- struct{}{}
				time.Sleep(200 * time.Millisecond)
				<-busy
				return nil
			})(m)
		},
	} {
		inWorld(t, func(t *testing.T, w *world) {
			for _, m := range w.cluster(4, overTCP, chatty, slow) {
				if time.Sleep(15 * time.Second); m.stats().Refutations > 0 || m.GetHealthScore() > 0 || m.messages.Load() < 50 {
					t.Errorf("%s: %d messages, %+v", name, m.messages.Load(), m.stats())
				}
			}
		})
	}
}

func TestBroadcastsAreFetchedAsFastAsTheyAreWritten(t *testing.T) {
	for _, cost := range []time.Duration{300 * time.Millisecond, 3 * time.Second} {
		inWorld(t, func(t *testing.T, w *world) {
			var fetched atomic.Int64
			a, b := w.start(0, overTCP, func(m *machine) {
				m.conf.ProbeInterval = time.Hour
				m.link.slowWrites(cost)
				m.broadcasts = func() [][]byte { fetched.Add(1); return [][]byte{{1}} }
			}), w.start(1, overTCP, func(m *machine) { m.conf.ProbeInterval = time.Hour })
			w.join(a, b)
			time.Sleep(time.Minute)
			if got := b.messages.Load(); got < int64(time.Minute/cost/2) || fetched.Load() > got+2 {
				t.Errorf("at %v a write, %d were fetched and %d came", cost, fetched.Load(), got)
			}
		})
	}
}

func TestWritesThatHangForOneMemberLeaveGossipToOthers(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		all := w.cluster(2)
		w.join(w.start(2, chatty, gated(func(addr string) error {
			if addr == all[0].link.addr.String() {
				time.Sleep(time.Minute)
			}
			return nil
		})), all[1])
		if time.Sleep(3 * time.Second); all[1].messages.Load() < 8 {
			t.Error(all[1].messages.Load())
		}
	})
}

func TestDelegateThatIsSetAfterCreateIsAskedForBroadcasts(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		a, b := w.start(0, chatty, func(m *machine) { m.conf.Delegate = nil }), w.start(1)
		a.conf.Delegate = a
		w.join(a, b)
		if time.Sleep(time.Second); b.messages.Load() == 0 {
			t.Error("no broadcast came")
		}
	})
}

func TestPingEndsThoughItsWriteHangs(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		a, b := w.start(0), w.start(1)
		a.link.slowWrites(time.Minute)
		var err error
		if took := timed(func() { _, err = a.Ping("m1", b.link.addr) }); took > a.conf.ProbeInterval || !errors.As(err, new(NoPingResponseError)) {
			t.Error(took, err)
		}
	})
}

func TestWritesBeyondTheLimitAreDroppedAndLogged(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		a := w.start(0)
		a.link.slowWrites(time.Minute)
		var pings sync.WaitGroup
		for range maxInLane + 3 {
			pings.Go(func() { _, _ = a.Ping("m0", a.link.addr) })
		}
		pings.Wait()
		if synctest.Wait(); a.journal.count(errCongested.Error()) != 3 {
			t.Error(a.journal.count(errCongested.Error()))
		}
	})
}

func TestNewsDoesNotWaitBehindOlderGossip(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		all := w.cluster(3, overTCP)
		all[0].link.slowWrites(800 * time.Millisecond)
		for range 20 {
			all[0].meta.Add(1)
			all[0].UpdateNode(100 * time.Millisecond)
		}
		took := until(time.Minute, func() bool {
			return slices.ContainsFunc(all[1].Members(), func(n *Node) bool { return string(n.Meta) == "20" })
		})
		if took > 3*time.Second {
			t.Error("the last update came after", took)
		}
	})
}

// oneAtATime is the option of a transport whose writes wait for each other. It counts those that
// wait.
func oneAtATime(cost *atomic.Int64, waiting *atomic.Int64) func(*machine) {
	busy := make(chan struct{}, 1)
	return gated(func(string) error {
		waiting.Add(1)
		defer waiting.Add(-1)
		busy <- struct{}{}
		time.Sleep(time.Duration(cost.Load()))
		<-busy
		return nil
	})
}

func TestGossipDoesNotPileUpInATransportThatStalledOnce(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		var cost, waiting atomic.Int64
		seed := w.cluster(3, overTCP)[0]
		m := w.join(w.start(3, overTCP, oneAtATime(&cost, &waiting)), seed)
		for i := range 400 {
			if cost.Store(int64(150 * time.Millisecond)); i < 10 {
				cost.Store(int64(10 * time.Second))
			}
			m.meta.Add(1)
			m.UpdateNode(100 * time.Millisecond)
		}
		if waiting.Load() > 6 {
			t.Error(waiting.Load(), "writes wait")
		}
	})
}

func TestGossipIsMadeAsFastAsItIsWritten(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		all := w.cluster(12, overTCP, func(m *machine) { m.conf.RetransmitMult = 20 })
		time.Sleep(time.Minute)
		all[0].link.slowWrites(time.Second)
		all[0].meta.Add(1)
		all[0].UpdateNode(4 * time.Second)
		all[0].outbox.turns.mu.Lock()
		defer all[0].outbox.turns.mu.Unlock()
		if n := len(all[0].outbox.turns.calls); n > 1+2*all[0].conf.GossipNodes {
			t.Error(n, "datagrams wait")
		}
	})
}

// The ack comes just after others were asked, so each probe could take more writes than the
// transport manages.
func TestRepeatedPingsDoNotCongestASlowTransport(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		var cost, waiting atomic.Int64
		cost.Store(int64(900 * time.Millisecond))
		w.cluster(3, overTCP, func(m *machine) { m.conf.ProbeTimeout = 3 * time.Second; oneAtATime(&cost, &waiting)(m) })
		var sum int64
		for range 200 {
			time.Sleep(time.Second)
			sum += waiting.Load()
		}
		if sum/200 > 24 {
			t.Error("on average", sum/200, "writes wait")
		}
	})
}
