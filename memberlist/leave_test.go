package memberlist

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/long"
)

func TestLeaveReturnsNilOnlyIfAGoodbyeWasWritten(t *testing.T) {
	for _, c := range []struct {
		name                   string
		cost, failing, timeout time.Duration
		isWritten              bool
	}{
		{"slow", 3 * time.Second, 0, 20 * time.Second, true},
		{"slow, no timeout", 3 * time.Second, 0, 0, true},
		{"too slow", time.Minute, 0, 5 * time.Second, false},
		{"fails for a while", 0, 4 * time.Second, 20 * time.Second, true},
		{"fails", 0, time.Hour, 5 * time.Second, false},
		{"fails, no timeout", 0, time.Hour, 0, false},
	} {
		inWorld(t, func(t *testing.T, w *world) {
			var fails atomic.Bool
			a := w.start(0, overTCP)
			b := w.join(w.start(1, overTCP, failing(&fails)), a)
			fails.Store(c.failing > 0)
			time.AfterFunc(c.failing, func() { fails.Store(false) })
			b.link.slowWrites(c.cost)
			var err error
			took := timed(func() { err = b.Leave(c.timeout) })
			b.Shutdown()
			synctest.Wait()
			if (err == nil) != c.isWritten || (a.NumMembers() == 1) != c.isWritten || took > 6*time.Second || err != nil && c.timeout > 0 && took != c.timeout {
				t.Errorf("%s: %v after %v, members %v", c.name, err, took, a.Members())
			}
		})
	}
}

// The first goodbyes go to members that leave too, and no ack is back before the core gives up.
func TestGoodbyesOfManyGetThroughSlowTransports(t *testing.T) {
	long.Only(t)
	lost := 0
	for range 5 {
		inWorld(t, func(t *testing.T, w *world) {
			var cost, waiting atomic.Int64
			all := w.cluster(12, overTCP, func(m *machine) { oneAtATime(&cost, &waiting)(m) })
			cost.Store(int64(300 * time.Millisecond))
			for _, m := range all[2:] {
				go func() { m.Leave(20 * time.Second); m.Shutdown() }()
			}
			time.Sleep(12 * time.Second)
			lost += all[0].NumMembers() - 2
		})
	}
	if lost > 2 {
		t.Error(lost, "of 50 goodbyes were lost")
	}
}

func TestLeaveWithoutAcksSucceedsInTheTimeThatAnOriginalNeeds(t *testing.T) {
	for timeout, succeeds := range map[time.Duration]bool{100 * time.Millisecond: false, 500 * time.Millisecond: true} {
		inWorld(t, func(t *testing.T, w *world) {
			all := w.cluster(2)
			all[1].link.silent.Store(true)
			if err := all[0].Leave(timeout); (err == nil) != succeeds {
				t.Errorf("within %v: %v", timeout, err)
			}
		})
	}
}

func TestMemberThatStaysGetsEachGoodbyeWithoutGossip(t *testing.T) {
	for range 5 {
		inWorld(t, func(t *testing.T, w *world) {
			all := w.cluster(6, func(m *machine) { m.conf.GossipNodes, m.conf.ProbeInterval = 0, time.Minute })
			for _, m := range all[1:] {
				go func() {
					if err := errors.Join(m.Leave(time.Minute), m.Shutdown()); err != nil {
						t.Error(err)
					}
				}()
			}
			if time.Sleep(3 * time.Second); all[0].NumMembers() != 1 {
				t.Error(all[0].Members())
			}
		})
	}
}

func TestLeaveSucceedsOnceTheGoodbyeWasWrittenAsOftenAsByAnOriginal(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		all := w.cluster(2, func(m *machine) { m.conf.RetransmitMult = 1 })
		all[1].link.silent.Store(true)
		if err := all[0].Leave(100 * time.Millisecond); err != nil {
			t.Error(err)
		}
	})
}

// The core queues a dozen goodbyes while it waits for acks.
func TestCallsOnASlowTransportWaitForNoMoreWritesThanAnOriginal(t *testing.T) {
	const cost = 300 * time.Millisecond
	for name, call := range map[string]func(*Memberlist, time.Duration) error{"Leave": (*Memberlist).Leave, "UpdateNode": (*Memberlist).UpdateNode} {
		inWorld(t, func(t *testing.T, w *world) {
			m := w.cluster(6, overTCP, func(m *machine) { m.link.slowWrites(cost) })[0]
			time.Sleep(time.Minute)
			var err error
			if took := timed(func() { err = call(m.Memberlist, time.Minute) }); err != nil || took >= 4*cost {
				t.Errorf("%s: %v after %v", name, err, took)
			}
		})
	}
}
