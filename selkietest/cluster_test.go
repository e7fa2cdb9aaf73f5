package selkietest_test

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/selkietest"
)

type (
	nodes  = selkietest.Cluster[*selkie.Node]
	member = selkietest.Member[*selkie.Node]
)

// seenBy returns what one member knows of another.
func seenBy[P any](observer, m *selkietest.Member[P]) selkie.Member {
	seen, _ := observer.Node().Member(m.Node().Self().Addr())
	return seen
}

// startEcho starts a node that answers each request with its payload.
func startEcho(ctx context.Context, cfg selkie.Config) (*selkie.Node, error) {
	node, err := selkie.Start(ctx, cfg)
	if err != nil {
		return nil, err
	}
	go func() {
		for m := range node.Receive(ctx) {
			_ = m.Respond(m.Payload) // The caller may be gone.
		}
	}()
	return node, nil
}

// reaches reports whether a request of some size is answered within a second.
func reaches(from, to *member, size int) bool {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_, err := from.Node().Request(ctx, to.Node().Self().ID, make([]byte, size))
	return err == nil
}

func TestOthersTellAStopAKillAndAPowerCutApart(t *testing.T) {
	selkietest.Run(t, 4, selkie.Start, func(t *testing.T, c *nodes) {
		m := c.Members()
		m[1].Stop()
		m[2].Kill()
		m[3].CutPower()
		time.Sleep(100 * time.Millisecond)
		assert.Equal(t, "the stopped member", seenBy(m[0], m[1]).State, selkie.Left)
		c.Await("the killed member is gone", func() bool { return seenBy(m[0], m[2]).Gone() })
		c.AwaitAgreement()
		assert.Equal(t, "the member without power", seenBy(m[0], m[3]).State, selkie.Down)
		assert.Equal(t, "it is proven gone", seenBy(m[0], m[3]).Gone(), false)
		assert.Equal(t, "the running members", len(c.Running()), 1)

		for _, stopped := range m[1:] {
			stopped.Restart()
		}
		c.AwaitAgreement()
		assert.Equal(t, "the running members after the restarts", len(c.Running()), 4)
	})
}

// A diarist writes a file whenever it gets the chance to end cleanly.
type diarist struct {
	*selkie.Node
	dir string
}

func startDiarist(ctx context.Context, cfg selkie.Config) (diarist, error) {
	node, err := selkie.Start(ctx, cfg)
	return diarist{node, cfg.DataDir}, err
}

func (d diarist) Shutdown(ctx context.Context) error {
	return os.WriteFile(filepath.Join(d.dir, "shutdown"), []byte(fmt.Sprint(d.Leave(ctx))), 0o600)
}

func (d diarist) Close() error { return os.WriteFile(filepath.Join(d.dir, "close"), nil, 0o600) }

func (d diarist) has(file string) bool {
	_, err := os.Stat(filepath.Join(d.dir, file))
	return err == nil
}

func TestKillSavesAndSendsNothing(t *testing.T) {
	selkietest.Run(t, 2, startDiarist, func(t *testing.T, c *selkietest.Cluster[diarist]) {
		a, b := c.Members()[0], c.Members()[1]
		assert.Must(t, a.Node().Map("m").Set("synced", []byte("v")))
		assert.Must(t, a.Node().Sync(t.Context()))
		killed := a.Program()
		a.Kill()
		_ = killed.Map("m").Set("late", []byte("v")) // The node may refuse it.
		assert.Equal(t, "a killed node confirms a write", killed.Sync(t.Context()) == nil, false)
		time.Sleep(time.Minute)
		assert.Equal(t, "the keys of the other member", b.Node().Maps()["m"], 1)

		b.Kill()
		a.Restart()
		assert.Equal(t, "the keys on the disk", a.Node().Maps()["m"], 1)
		assert.Equal(t, "it has shut down or closed", a.Program().has("shutdown") || a.Program().has("close"), false)

		a.Restart()
		assert.Equal(t, "it has shut down and closed", a.Program().has("shutdown") && a.Program().has("close"), true)
		a.Kill()
		a.Wipe()
		a.Restart()
		assert.Equal(t, "the keys after a wipe", a.Node().Maps()["m"], 0)
	})
}

func TestPartitionStopsBusyConnections(t *testing.T) {
	selkietest.Run(t, 3, startEcho, func(t *testing.T, c *nodes) {
		a, b := c.Members()[0], c.Members()[2]
		var answered atomic.Int64
		ctx, cancel := context.WithCancel(t.Context())
		var callers sync.WaitGroup
		for range 8 {
			callers.Go(func() {
				for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
					if reaches(a, b, 30_000) {
						answered.Add(1)
					}
				}
			})
		}
		time.Sleep(time.Second)
		c.Partition(b)
		time.Sleep(10 * time.Millisecond)
		assert.Equal(t, "requests were answered before", answered.Swap(0) > 0, true)
		c.AwaitAgreement()
		assert.Equal(t, "the answers across the partition", answered.Load(), 0)

		c.Heal()
		c.Await("requests are answered again", func() bool { return answered.Load() > 0 })
		cancel()
		callers.Wait()
	})
}

func TestClusterRidesOutCutsBlocksAndLoss(t *testing.T) {
	for name, disturb := range map[string]func(c *nodes, a, b *member){
		"a cut":         (*nodes).Cut,
		"a one-way cut": (*nodes).CutOneWay,
		"blocked UDP":   func(c *nodes, a, _ *member) { c.BlockUDP(a) },
		"loss":          func(c *nodes, _, _ *member) { c.SetLoss(0.2) },
	} {
		t.Run(name, func(t *testing.T) {
			selkietest.Run(t, 3, startEcho, func(t *testing.T, c *nodes) {
				a, b := c.Members()[0], c.Members()[1]
				disturb(c, a, b)
				c.Await("a ping is lost", func() bool {
					ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
					defer cancel()
					_, err := a.Node().Ping(ctx, b.Node().Self().ID)
					return err != nil
				})
				c.Await("a request finds a way", func() bool { return reaches(a, b, 100) })
				c.AwaitAgreement()
			})
		})
	}
}

func TestZonesSetTagsAndLatencies(t *testing.T) {
	selkietest.Run(t, 2, selkie.Start, func(t *testing.T, c *nodes) {
		a, b := c.Members()[0], c.Members()[1]
		c.SetLatency(time.Millisecond, 40*time.Millisecond)
		far := c.Add()
		far.SetZone("east")
		far.Restart()
		c.AwaitAgreement()
		zone, _ := seenBy(a, far).Tag("zone")
		assert.Equal(t, "the zone", zone, "east")
		for to, want := range map[*member]time.Duration{b: 2 * time.Millisecond, far: 80 * time.Millisecond} {
			roundTrip, err := a.Node().Ping(t.Context(), to.Node().Self().ID)
			assert.Must(t, err)
			assert.Equal(t, "the round trip to "+to.Name(), roundTrip, want)
		}
	})
}

func TestFrozenMemberNeitherAnswersNorNoticesAnything(t *testing.T) {
	selkietest.Run(t, 3, startEcho, func(t *testing.T, c *nodes) {
		a, frozen := c.Members()[0], c.Members()[1]
		assert.Equal(t, "it answers before", reaches(a, frozen, 30_000), true)
		frozen.Freeze(time.Minute)
		assert.Must(t, frozen.Node().Map("m").Set("k", []byte("v")))
		assert.Equal(t, "it answers", reaches(a, frozen, 100) || reaches(a, frozen, 30_000), false)
		time.Sleep(50 * time.Second)
		assert.Equal(t, "its state", seenBy(a, frozen).State, selkie.Down)
		assert.Equal(t, "what it believes", seenBy(frozen, a).State, selkie.Alive)
		assert.Equal(t, "the keys that it has sent", a.Node().Maps()["m"], 0)

		c.AwaitAgreement()
		c.Await("its write arrives", func() bool { return a.Node().Maps()["m"] == 1 })
		frozen.Freeze(time.Hour)
		frozen.Kill()
		frozen.Restart()
		c.AwaitAgreement()
	})
}

func TestFreezeCoversLaterPortsAndIsNeverShortened(t *testing.T) {
	start := func(ctx context.Context, cfg selkie.Config) (*selkietest.Machine, error) {
		_, err := selkie.Start(ctx, cfg)
		return selkietest.MachineOf(ctx), err
	}
	selkietest.Run(t, 1, start, func(t *testing.T, c *selkietest.Cluster[*selkietest.Machine]) {
		m, began := c.Members()[0], time.Now()
		m.Freeze(10 * time.Second)
		m.Freeze(time.Second)
		listener, err := m.Program().Listen(80)
		assert.Must(t, err)
		conn, err := c.Client().DialContext(t.Context(), "tcp", "m1:80")
		assert.Must(t, err)
		_, err = conn.Write([]byte{1})
		assert.Must(t, err)
		served, err := listener.Accept()
		assert.Must(t, err)
		_, err = served.Read(make([]byte, 1))
		assert.Must(t, err)
		assert.AtMost(t, "the freeze", 10*time.Second, time.Since(began))
	})
}

// A mutex that the node holds while it waits for its loop would stop the virtual clock for good.
func TestConcurrentCallsOfAFrozenNodeReturnAfterwards(t *testing.T) {
	selkietest.Run(t, 2, startEcho, func(t *testing.T, c *nodes) {
		frozen := c.Members()[0]
		ctx, n, other := t.Context(), frozen.Node(), c.Members()[1].Node().Self()
		web := selkie.Service{Name: "web", Addr: netip.MustParseAddrPort("10.0.0.1:80")}
		frozen.Freeze(3 * time.Second)
		time.Sleep(2 * time.Second)
		var calls sync.WaitGroup
		for name, call := range map[string]func() error{
			"Ready":     n.Ready,
			"Resolve":   func() error { _, err := n.Resolve(ctx, "web"); return err },
			"SetTag":    func() error { return n.SetTag("k", "v") },
			"Offer":     func() error { return errors.Join(n.Offer(web), n.Withdraw("db")) },
			"Drain":     func() error { return errors.Join(n.Drain("a test"), n.Resume()) },
			"Join":      func() error { return n.Join(ctx, other.Addr().String()) },
			"SetSeeds":  func() error { return n.SetSeeds([]string{other.Addr().String()}) },
			"Send":      func() error { return n.Send(ctx, other.ID, make([]byte, 30_000)) },
			"Request":   func() error { _, err := n.Request(ctx, other.ID, nil); return err },
			"Broadcast": func() error { return n.Broadcast([]byte("hello")) },
			"Ping":      func() error { _, err := n.Ping(ctx, other.ID); return err },
			"Sync":      func() error { return errors.Join(n.Map("m").Set("k", []byte("v")), n.Sync(ctx)) },
			"Stats":     func() error { n.Stats(); n.Keys(); n.Problems(); n.Owners("key", 1); return nil },
		} {
			for range 2 {
				calls.Go(func() { assert.WantError(t, name, call(), nil) })
			}
		}
		calls.Wait()
	})
}

func TestStartMayWaitUntilItsNodeIsReady(t *testing.T) {
	start := func(ctx context.Context, cfg selkie.Config) (*selkie.Node, error) {
		node, err := selkie.Start(ctx, cfg)
		if err != nil {
			return nil, err
		}
		return node, node.WaitReady(ctx)
	}
	selkietest.Run(t, 3, start, func(t *testing.T, c *nodes) {
		late := c.Add()
		c.Partition(late)
		time.Sleep(time.Minute)
		assert.Equal(t, "the running members", len(c.Running()), 3)
		late.Kill()
		late.Restart()
		c.Heal()
		assert.Must(t, late.Program().Ready())
	})
}

// With -v, this test shows the real time that ten virtual minutes take.
func TestTenQuietMinutesChangeNothing(t *testing.T) {
	selkietest.Run(t, 5, selkie.Start, func(t *testing.T, c *nodes) {
		first := c.Members()[0].Node()
		before := slices.Collect(first.Members())
		time.Sleep(10 * time.Minute)
		assert.Equal(t, "the members", slices.Collect(first.Members()), before)
	})
}

func TestAnotherGoroutineCanUseAMemberAsSoonAsItIsListed(t *testing.T) {
	selkietest.Run(t, 1, selkie.Start, func(t *testing.T, c *nodes) {
		for size := 2; size <= 5; size++ {
			var workload sync.WaitGroup
			var isLooking atomic.Bool
			workload.Go(func() {
				for len(c.Members()) < size {
					isLooking.Store(true)
					runtime.Gosched()
				}
				if c.Members()[size-1].Node() == nil {
					t.Error("the new member has no node")
				}
			})
			for !isLooking.Load() {
				runtime.Gosched()
			}
			c.Add()
			workload.Wait()
		}
	})
}
