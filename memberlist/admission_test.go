package memberlist

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

type aliveFunc func(*Node) error

func (f aliveFunc) NotifyAlive(n *Node) error { return f(n) }

func TestNotifyAliveIsCalledOneAtATimeForListsAndGossip(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		var running, overlaps atomic.Int64
		var seeds []string
		all := w.cluster(6)
		for _, m := range all {
			seeds = append(seeds, m.LocalNode().Address())
		}
		m := w.start(10, func(m *machine) {
			m.conf.Alive = hook(func() error {
				if running.Add(1) > 1 {
					overlaps.Add(1)
				}
				time.Sleep(50 * time.Millisecond)
				running.Add(-1)
				return nil
			})
		})
		go join(w.start(11).Memberlist, m.Memberlist)
		go join(w.start(12).Memberlist, all[0].Memberlist)
		if n, err := m.Join(seeds); n != len(seeds) {
			t.Fatal(n, err)
		}
		synctest.Sleep(time.Minute)
		if overlaps.Load() > 0 || m.NumMembers() != 9 {
			t.Errorf("%d calls began during another, and the members are %v", overlaps.Load(), m.Members())
		}
	})
}

func TestJoinFromNotifyAliveFailsInsteadOfHanging(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		var m *machine
		var inner error
		var hasTried bool
		first, second := w.start(1), w.start(2)
		m = w.start(0, func(c *machine) {
			c.conf.Alive = aliveFunc(func(n *Node) error {
				if n.Name == "m1" && !hasTried {
					hasTried, inner = true, join(m.Memberlist, second.Memberlist)
				}
				return nil
			})
		})
		if w.join(m, first); !errors.Is(inner, errAliveBusy) || m.find("m1") == nil {
			t.Errorf("the inner Join returned %v, and the members are %v", inner, m.Members())
		}
	})
}
