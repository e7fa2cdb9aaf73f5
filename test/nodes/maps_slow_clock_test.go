package nodes

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/testhook"
	"github.com/selkie-go/selkie/internal/simnet"
)

// bootWithClock starts a third member, whose clock is off by the nanoseconds in skew.
func bootWithClock(t *testing.T, network *simnet.Network, skew *atomic.Int64, configure ...func(*selkie.Config)) *selkie.Node {
	t.Helper()
	cfg := selkie.Config{Transport: network.Host(hostAt(2)).Listen(), Seeds: []string{parttest.Addr(0)}}
	for _, f := range configure {
		f(&cfg)
	}
	now := func() time.Time { return time.Now().Add(time.Duration(skew.Load())) }
	n, err := nodetest.StartWith(t, testhook.Hooks{Now: now}, cfg)
	assert.Must(t, err)
	return n
}

func skewOf(d time.Duration) *atomic.Int64 {
	skew := new(atomic.Int64)
	skew.Store(int64(d))
	return skew
}

// Rule C1.
func TestWritesRightAfterABootWithASlowClockBeatEarlierOnes(t *testing.T) {
	t.Parallel()
	for _, skew := range []time.Duration{-2 * time.Second, -5 * time.Minute, -400 * day} {
		t.Run(fmt.Sprint(skew), func(t *testing.T) {
			nodetest.OnSimulatedLAN(t, 2, func(t *testing.T, network *simnet.Network, nodes []*selkie.Node) {
				for _, name := range []string{"plain", "m"} {
					set(t, nodes[0].Map(name), "changed", "old")
					set(t, nodes[0].Map(name), "deleted", "old")
					assert.Must(t, nodes[0].Map(name).Delete("revived"))
				}
				time.Sleep(time.Second)
				dir := t.TempDir()
				late := bootWithClock(t, network, skewOf(skew), mergingWords, keeping(dir))
				for _, name := range []string{"plain", "m"} {
					set(t, late.Map(name), "changed", "new")
					assert.Must(t, late.Map(name).Delete("deleted"))
					set(t, late.Map(name), "revived", "new")
				}
				assert.Must(t, late.WaitReady(t.Context()))
				assert.Must(t, late.Sync(t.Context()))
				time.Sleep(100 * time.Millisecond) // No digest has caused a repair by then.
				for _, n := range append(nodes, late, afterCrash(t, dir)) {
					wantEntries(t, n, "plain", "changed=new revived=new")
					wantEntries(t, n, "m", "changed=new old revived=new")
				}
			}, mergingWords)
		})
	}
}

// Rule C1. After ten seconds without its seed, the member goes on alone.
func TestWriteOfAMemberThatBootsBehindACutKeepsItsPlaceInTime(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		skew, skewLater time.Duration
		before, after   time.Duration // The cut lasts so long before and after the write.
	}{
		"right clock":             {after: 5 * time.Second},
		"slow by seconds":         {skew: -3 * time.Second, skewLater: -3 * time.Second, after: 5 * time.Second},
		"slow by days":            {skew: -9 * day, skewLater: -9 * day, after: 5 * time.Second},
		"corrected meanwhile":     {skew: -time.Hour, after: 5 * time.Second},
		"alone after the write":   {skew: -time.Minute, skewLater: -time.Minute, after: 2 * time.Minute},
		"alone before the write":  {skew: -time.Hour, before: 20 * time.Second, after: 5 * time.Second},
		"alone, with right clock": {before: 20 * time.Second, after: 5 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			nodetest.OnSimulatedLAN(t, 2, func(t *testing.T, network *simnet.Network, nodes []*selkie.Node) {
				nodetest.Cut(network, simnet.UDP|simnet.TCP, nodetest.Around(parttest.Addr(2)))
				skew := skewOf(test.skew)
				late := bootWithClock(t, network, skew)
				time.Sleep(test.before)
				set(t, nodes[1].Map("m"), "a", "first")
				time.Sleep(100 * time.Millisecond)
				set(t, late.Map("m"), "a", "second")
				set(t, late.Map("m"), "b", "first")
				time.Sleep(100 * time.Millisecond)
				set(t, nodes[1].Map("m"), "b", "second")
				skew.Store(int64(test.skewLater))
				time.Sleep(test.after)
				network.Change(func(c *simnet.Conditions) { c.Cut = nil })
				time.Sleep(time.Minute)
				for _, n := range append(nodes, late) {
					wantEntries(t, n, "m", "a=second b=second")
				}
			})
		})
	}
}
