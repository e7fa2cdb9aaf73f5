package nodes

import (
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/simnet"
	"github.com/selkie-go/selkie/transport/mem"
)

func isReady(n *selkie.Node) bool { return n.Ready() == nil }

func TestMemberThatJoinsAWaitingOneWaitsWithIt(t *testing.T) {
	t.Parallel()
	nodetest.OnLAN(t, 1, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
		set(t, nodes[0].Map("m"), "k", "v")
		cutWhere(network, func(_, to netip.AddrPort) bool { return to.String() == parttest.Addr(0) })
		time.AfterFunc(5*time.Second, func() { cutWhere(network, nil) })
		chain := []*selkie.Node{nodetest.Start(t, network, parttest.Addr(1), nodetest.Seeds(parttest.Addr(0))), nodetest.Start(t, network, parttest.Addr(2), nodetest.Seeds(parttest.Addr(1)))}
		timeUntil(chain, 0, func(n *selkie.Node) bool {
			if isReady(n) && !hasEntries(1)(n) {
				t.Fatalf("%v is ready without the maps", n.Self())
			}
			return isReady(n)
		})
		assert.Must(t, chain[1].Ready())
	})
}

func TestJoinersWaitForASeedThatCrashesDuringTheCopy(t *testing.T) {
	t.Parallel()
	nodetest.OnSimulatedLAN(t, 1, func(t *testing.T, network *simnet.Network, nodes []*selkie.Node) {
		fill(t, nodes[0].Map("m"), 50, 10_000)
		time.Sleep(5 * time.Second)
		joiners := []*selkie.Node{nodetest.Start(t, network, parttest.Addr(1), nodetest.Seeds(parttest.Addr(0))), nodetest.Start(t, network, parttest.Addr(2), nodetest.Seeds(parttest.Addr(0)))}
		time.Sleep(time.Second)
		assert.Must(t, nodes[0].Close())
		time.Sleep(time.Minute)
		assert.Equal(t, "ready", []bool{isReady(joiners[0]), isReady(joiners[1])}, []bool{false, false})
		nodetest.Start(t, network, parttest.Addr(0), nodetest.Seeds(parttest.Addr(1))) // it has lost its maps, so nobody has more
		nodetest.Settle(t, joiners, isReady)
		assert.Must(t, joiners[0].Ready())
	}, nodetest.WithUpload(100<<10))
}

func TestJoinerWarnsIfItsOnlySourceLeavesDuringTheCopy(t *testing.T) {
	t.Parallel()
	nodetest.OnSimulatedLAN(t, 1, func(t *testing.T, network *simnet.Network, nodes []*selkie.Node) {
		fill(t, nodes[0].Map("m"), 50, 10_000)
		time.Sleep(5 * time.Second)
		var log *assert.LogBook
		n := nodetest.Start(t, network, parttest.Addr(1), nodetest.Seeds(parttest.Addr(0)), func(c *selkie.Config) { log = assert.LogOf(&c.Log, slog.LevelWarn) })
		time.Sleep(time.Second)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if nodes[0].Leave(ctx) == nil {
			t.Fatal("the handover has succeeded")
		}
		assert.Must(t, nodes[0].Close())
		nodetest.Settle(t, []*selkie.Node{n}, isReady)
		synctest.Wait()
		log.Want(t, "the maps may be incomplete")
	}, nodetest.WithUpload(100<<10))
}

func TestSurvivorIsReadyIfNoLostMemberHadMore(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network, silent := mem.NewNetwork(), nodetest.Seeds(parttest.Addr(0), parttest.Addr(1), parttest.Addr(2))
		network.Latency = time.Millisecond
		cutWhere(network, func(_, to netip.AddrPort) bool { return to.String() == parttest.Addr(2) })
		first := nodetest.Start(t, network, parttest.Addr(0), silent)
		time.Sleep(time.Second)
		second := nodetest.Start(t, network, parttest.Addr(1), silent)
		time.Sleep(3 * time.Second)
		assert.Must(t, first.Close())
		time.Sleep(time.Minute)
		assert.Equal(t, "ready beside a silent seed", isReady(second), false)
		cutWhere(network, func(_, _ netip.AddrPort) bool { return false })
		nodetest.Settle(t, []*selkie.Node{second}, isReady)
		assert.Must(t, second.Ready())
	})
}

func TestWaitReadyReturnsAtTheMomentOfReadiness(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		cutWhere(network, everyPath)
		withDisk := func(c *selkie.Config) {
			c.DataDir = dir
			c.Protocol.Period = time.Minute
		}
		earlier := nodetest.Start(t, network, parttest.Addr(1), withDisk)
		set(t, earlier.Map("m"), "k", "v")
		assert.Must(t, earlier.Close())
		n := nodetest.Start(t, network, parttest.Addr(1), nodetest.Seeds(parttest.Addr(0)), withDisk)
		began, results := time.Now(), make(chan error)
		for range 3 {
			go func() { results <- n.WaitReady(t.Context()) }()
		}
		for range 3 {
			assert.Must(t, <-results)
		}
		assert.Equal(t, "the wait for a silent seed", time.Since(began), 10*time.Second)

		ended, cancel := context.WithCancel(t.Context())
		cancel()
		for range 20 {
			assert.Must(t, n.WaitReady(ended))
		}
	})
}

func TestWaitReadyReturnsWithTheMapsAndTheMembers(t *testing.T) {
	t.Parallel()
	nodetest.OnLAN(t, 3, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
		set(t, nodes[0].Map("m"), "k", "v")
		began := time.Now()
		n := nodetest.Start(t, network, parttest.Addr(3), nodetest.Seeds(parttest.Addr(0)))
		assert.Must(t, n.WaitReady(t.Context()))
		assert.AtMost(t, "the wait", time.Since(began), 50*time.Millisecond)
		assert.Equal(t, "named members", numNamed(n), 3)
		assert.Equal(t, "entries", n.Stats().MapEntries, 1)
	}, func(c *selkie.Config) { c.Name = "old" })
}

func TestWaitReadySaysWhyItGaveUp(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		nodetest.Start(t, network, parttest.Addr(0), nodetest.WithKeys(selkie.NewKey()))
		n := nodetest.Start(t, network, parttest.Addr(1), nodetest.WithKeys(selkie.NewKey()), nodetest.Seeds(parttest.Addr(0)))
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := n.WaitReady(ctx); !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "another key") {
			t.Errorf("the error is %v", err)
		}
		time.AfterFunc(time.Second, func() { n.Close() })
		assert.WantError(t, "while the node is closed", n.WaitReady(t.Context()), selkie.ErrClosed)
		assert.WantError(t, "after it was closed", n.WaitReady(t.Context()), selkie.ErrClosed)
	})
}

func TestWaitReadyWaitsForANodeThatLeftToJoinAgain(t *testing.T) {
	t.Parallel()
	nodetest.OnLAN(t, 2, func(t *testing.T, _ *mem.Network, nodes []*selkie.Node) {
		assert.Must(t, nodes[1].Leave(t.Context()))
		set(t, nodes[0].Map("m"), "k", "v")
		time.AfterFunc(time.Minute, func() { nodes[1].Join(t.Context(), parttest.Addr(0)) })
		assert.Must(t, nodes[1].WaitReady(t.Context()))
		assert.Equal(t, "entries", nodes[1].Stats().MapEntries, 1)
		nodetest.WantStates(t, nodes[1], selkie.Alive, 2)
	})
}
