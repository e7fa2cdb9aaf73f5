package nodes

import (
	"context"
	"flag"
	"fmt"
	"net/netip"
	"runtime"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/transport/mem"
)

var (
	churnRestarts = flag.Int("restarts", 0, "run TestFigureOfChurn with so many restarts, such as 20000")
	churnPeriod   = flag.Duration("churn-period", time.Minute, "the protocol's period in TestFigureOfChurn")
)

// restartEvery makes 150 restarts a day.
const restartEvery = 24 * time.Hour / 150

// TestFigureOfChurn compares the heap of two nodes after many restarts of a third member with their
// heap after a tenth of them. It takes minutes, so it runs only with -restarts. It is no Benchmark
// because those have no virtual time.
//
// All settings have their defaults, except for a longer period, which saves probes. ForgetAfter and
// the times for which sessions and messages are remembered do not depend on it. What is kept for
// some number of periods is gone after 60 hours, long before the first measurement of 20,000
// restarts. -churn-period 1s measures the default.
func TestFigureOfChurn(t *testing.T) {
	if *churnRestarts == 0 {
		t.Skip("it needs -restarts")
	}
	for _, c := range []struct {
		name              string
		moves, hasDataDir bool
	}{
		{"same address", false, false},
		{"new addresses", true, false},
		{"same address with DataDir", false, true},
		{"new addresses with DataDir", true, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				empty := liveHeap()
				cluster := newChurningCluster(t, c.moves, c.hasDataDir)
				var heaps [10]float64 // of one node
				for i := range heaps {
					cluster.restartUntil(*churnRestarts * (i + 1) / len(heaps))
					heaps[i] = float64(liveHeap()-empty) / float64(len(cluster.staying))
					t.Logf("%d restarts: %.0f kB, ratio %.2f", cluster.restarts, heaps[i]/1000, heaps[i]/heaps[0])
				}
				if heaps[len(heaps)-1] > 1.2*heaps[0] {
					t.Error("the ratio is above 1.2")
				}
			})
		})
	}
}

// liveHeap returns the bytes in use. It takes two collections to empty the pools.
func liveHeap() int64 {
	runtime.GC()
	runtime.GC()
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

// A churningCluster has two members that stay, and one that restarts.
type churningCluster struct {
	t        *testing.T
	network  *mem.Network
	staying  []*selkie.Node
	moves    bool // each restart is at a new address
	restarts int
}

func newChurningCluster(t *testing.T, moves, hasDataDir bool) *churningCluster {
	t.Helper()
	c := &churningCluster{t: t, network: mem.NewNetwork(), moves: moves}
	for i := range 2 {
		dir := ""
		if hasDataDir {
			dir = t.TempDir()
		}
		n := c.start(netip.MustParseAddrPort(parttest.Addr(i)), fmt.Sprint("staying-", i), dir)
		t.Cleanup(func() { assert.Must(t, n.Close()) })
		c.staying = append(c.staying, n)
	}
	time.Sleep(restartEvery)
	return c
}

// start does without nodetest.Start, which keeps each node in memory until the test ends.
func (c *churningCluster) start(at netip.AddrPort, name, dataDir string) *selkie.Node {
	conn, err := c.network.Listen(at)
	assert.Must(c.t, err)
	cfg := selkie.Config{
		Transport: conn, Name: name, Tags: map[string]string{"run": name}, DataDir: dataDir,
		Keys: []selkie.Key{parttest.KeyA}, Seeds: []string{parttest.Addr(0)},
	}
	cfg.Protocol.Period = *churnPeriod
	n, err := selkie.Start(c.t.Context(), cfg)
	assert.Must(c.t, err)
	return nodetest.Receive(n, nodetest.Echo)
}

// restartUntil runs the third member again and again. It leaves and crashes in turn.
func (c *churningCluster) restartUntil(restarts int) {
	for ; c.restarts < restarts; c.restarts++ {
		next := time.Now().Add(restartEvery)
		host := 0
		if c.moves {
			host = c.restarts
		}
		at := netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 100 + byte(host>>16), byte(host >> 8), byte(host)}), 7946)
		n := c.start(at, "run-"+strconv.Itoa(c.restarts), "")
		ctx, cancel := context.WithDeadline(context.Background(), next)
		c.work(ctx, n)
		if c.restarts%2 == 0 {
			assert.Must(c.t, n.Leave(ctx))
		}
		cancel()
		assert.Must(c.t, n.Close())
		time.Sleep(time.Until(next))
	}
}

// work makes a member exchange each kind of data with those that stay. The map always has the same
// key.
func (c *churningCluster) work(ctx context.Context, n *selkie.Node) {
	assert.Must(c.t, n.WaitReady(ctx))
	payload := []byte(n.Self().Name())
	for _, other := range c.staying {
		assert.Must(c.t, n.Send(ctx, other.Self().ID, payload))
		_, err := n.Request(ctx, other.Self().ID, payload)
		assert.Must(c.t, err)
		_, err = other.Request(ctx, n.Self().ID, payload)
		assert.Must(c.t, err)
		assert.Must(c.t, other.Broadcast(payload))
	}
	assert.Must(c.t, n.Broadcast(payload))
	assert.Must(c.t, n.Map("runs").Set("latest", payload))
	assert.Must(c.t, n.Sync(ctx))
	time.Sleep(*churnPeriod)
}
