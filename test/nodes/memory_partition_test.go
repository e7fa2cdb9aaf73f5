package nodes

import (
	"context"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/transport/mem"
)

func TestAPartitionInMemoryStopsTheCallsOfBusyNeighbours(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		a, b := nodetest.Pair(t, network)
		nodetest.Receive(b, nodetest.Echo)
		for range 200 {
			assert.Must(t, nodetest.AskWithin(time.Second, a, b, nil))
			time.Sleep(time.Millisecond)
		}
		everything := func(_, _ netip.AddrPort) bool { return true }
		network.Change(func(n *mem.Network) { n.Lost, n.CutStream = everything, everything })
		began := time.Now()
		err := nodetest.AskWithin(time.Second, a, b, nil)
		assert.WantError(t, "a request across the partition", err, context.DeadlineExceeded)
		assert.Equal(t, "its duration", time.Since(began), time.Second)
		network.Change(func(n *mem.Network) { n.Lost, n.CutStream = nil, nil })
		assert.Must(t, nodetest.AskWithin(time.Second, a, b, nil))
	})
}

// Large requests travel on streams, which are already open when the partition begins.
func TestAPartitionInMemoryStopsOpenStreams(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		network.Latency = time.Millisecond
		a, b := nodetest.Pair(t, network)
		nodetest.Receive(b, nodetest.Echo)
		ctx, stop := context.WithCancel(t.Context())
		var callers sync.WaitGroup
		defer callers.Wait()
		defer stop()
		var answers atomic.Int64
		for range 32 {
			callers.Go(func() {
				for ctx.Err() == nil {
					if nodetest.AskWithin(time.Second, a, b, make([]byte, 3000)) == nil {
						answers.Add(1)
					}
					time.Sleep(20 * time.Millisecond)
				}
			})
		}
		time.Sleep(3 * time.Second)
		everything := func(_, _ netip.AddrPort) bool { return true }
		network.Change(func(n *mem.Network) { n.Lost, n.CutStream = everything, everything })
		time.Sleep(100 * time.Millisecond)
		assert.Equal(t, "requests were answered before the partition", answers.Swap(0) > 0, true)
		time.Sleep(12 * time.Second)
		assert.Equal(t, "the answers across the partition", answers.Load(), 0)
	})
}
