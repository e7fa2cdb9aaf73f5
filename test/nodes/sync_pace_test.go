package nodes

import (
	"fmt"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/simnet"
)

const syncedWrites = 200

// meanTimeOfSync makes one synced write after another, and returns the mean time of one.
func meanTimeOfSync(t *testing.T, n *selkie.Node) time.Duration {
	began := time.Now()
	for i := range syncedWrites {
		assert.Must(t, n.Map("m").Set(fmt.Sprint(i), []byte("v")))
		assert.Must(t, n.Sync(t.Context()))
	}
	return time.Since(began) / syncedWrites
}

// Rule H1.
func TestSyncHurriesOneCopyAndLeavesTheOthersTheirBatches(t *testing.T) {
	t.Parallel()
	nodetest.OnSimulatedLAN(t, 5, func(t *testing.T, network *simnet.Network, nodes []*selkie.Node) {
		before := network.Sent()
		assert.AtMost(t, "the time of a write", meanTimeOfSync(t, nodes[0]), 3*time.Millisecond)
		assert.AtMost(t, "the packets of a write", network.Sent().Since(before).Packets/syncedWrites, 4)
	})
}

// Rule H1.
func TestSyncOfAMergedValueHurriesToAllMembers(t *testing.T) {
	t.Parallel()
	started := 0
	mergingFirstAndLast := func(c *selkie.Config) {
		if started%2 == 0 {
			mergingWords(c)
		}
		started++
	}
	nodetest.OnSimulatedLAN(t, 3, func(t *testing.T, network *simnet.Network, nodes []*selkie.Node) {
		// The member without the merge function confirms first.
		network.Host(nodes[2].Self().Addr()).Limit(simnet.Resources{DownloadRate: 10_000 * simnet.Kilobit})
		assert.AtMost(t, "the time of a write", meanTimeOfSync(t, nodes[0]), 4*time.Millisecond)
	}, mergingFirstAndLast)
}
