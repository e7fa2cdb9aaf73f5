package nodes

import (
	"context"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/transport/mem"
)

// Faults in memory spare open streams. If busy neighbours shared one, it would carry their calls
// across the partition of a user's test.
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
