package memberlist

import (
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/long"
)

// failing is the option of a transport whose writes fail while a flag is set.
func failing(fails *atomic.Bool) func(*machine) {
	return gated(func(string) error {
		if fails.Load() {
			return errors.New("no")
		}
		return nil
	})
}

func TestUpdateReturnsNilOnlyIfItWasWritten(t *testing.T) {
	long.Only(t)
	for _, c := range []struct {
		name                   string
		cost, failing, timeout time.Duration
		gossipNodes            int
		isWritten              bool
	}{
		{"slow", 300 * time.Millisecond, 0, 20 * time.Second, 3, true},
		{"slow, no timeout", 300 * time.Millisecond, 0, 0, 3, true},
		{"slow, no gossip", 100 * time.Millisecond, 0, 2 * time.Second, 0, true},
		{"too slow", time.Minute, 0, time.Second, 3, false},
		{"fails for a while", 0, 2 * time.Second, 20 * time.Second, 3, true},
		{"fails", 0, time.Hour, 2 * time.Second, 3, false},
		{"fails, no gossip", 0, time.Hour, 2 * time.Second, 0, false},
		{"fails, no timeout", 0, time.Hour, 0, 3, false},
		{"fails until all seem dead", 0, time.Hour, 10 * time.Minute, 3, false},
	} {
		inWorld(t, func(t *testing.T, w *world) {
			var fails atomic.Bool
			var told atomic.Int64
			all := w.cluster(4, overTCP, failing(&fails), func(m *machine) {
				m.conf.GossipNodes, m.conf.PushPullInterval = c.gossipNodes, 0
				note := sync.OnceFunc(func() { told.Add(1) })
				m.onEvent = func(_ NodeEventType, n *Node) {
					if string(n.Meta) == "1" && n.Name != m.conf.Name {
						note()
					}
				}
			})
			fails.Store(c.failing > 0)
			time.AfterFunc(c.failing, func() { fails.Store(false) })
			all[0].link.slowWrites(c.cost)
			all[0].meta.Add(1)
			err := all[0].UpdateNode(c.timeout)
			all[0].Shutdown()
			time.Sleep(time.Minute / 2) // one that was told tells the others
			synctest.Wait()
			if n := told.Load(); (err == nil) != c.isWritten || c.isWritten && n < 2 || !c.isWritten && n != 0 {
				t.Errorf("%s: %v, and %d were told", c.name, err, n)
			}
		})
	}
}

func TestUpdateThatIsReplacedFailsWithTheTransportOnly(t *testing.T) {
	for _, isBroken := range []bool{true, false} {
		inWorld(t, func(t *testing.T, w *world) {
			var fails atomic.Bool
			m := w.cluster(2, failing(&fails))[0]
			if fails.Store(isBroken); !isBroken {
				m.link.slowWrites(2 * time.Second)
			}
			time.AfterFunc(time.Millisecond, func() { _ = m.UpdateNode(time.Second) })
			if err := m.UpdateNode(time.Second); (err != nil) != isBroken {
				t.Errorf("writes fail: %t, result: %v", isBroken, err)
			}
		})
	}
}

// A closer is a delegate that calls a function in NodeMeta.
type closer struct {
	*machine
	during func() error
}

func (c *closer) NodeMeta(int) []byte {
	if c.during != nil {
		_ = c.during()
	}
	return nil
}

func TestUpdateFailsIfShutdownComesDuringNodeMeta(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		d := new(closer)
		m := w.start(0, func(m *machine) { d.machine, m.conf.Delegate = m, d })
		d.during = m.Shutdown
		if m.renewMeta(t.Context(), &updateCall{writes: newWrites()}) == nil { // UpdateNode may notice it by itself
			t.Error("no error")
		}
	})
}

func TestUpdateAfterLeaveFailsUnlessNobodyIsThereToTell(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		for m, want := range map[*machine]error{w.cluster(3)[0]: errUpdateAfterLeave, w.start(9): nil} {
			if err := m.Leave(time.Minute); err != nil {
				t.Fatal(err)
			}
			if err := m.UpdateNode(0); err != want {
				t.Errorf("%s: %v, want %v", m.conf.Name, err, want)
			}
		}
	})
}
