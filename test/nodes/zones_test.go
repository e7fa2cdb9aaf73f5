package nodes

import (
	"fmt"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/simnet"
)

// A zonedCluster has its members in three zones that are 30 ms apart. Member i is in zone i % 3.
type zonedCluster struct {
	t       *testing.T
	network *simnet.Network
	nodes   []*selkie.Node
	writes  int
}

// withZones runs a test with 48 members.
func withZones(t *testing.T, test func(*testing.T, *zonedCluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := &zonedCluster{t: t, network: simnet.New(1, simnet.Conditions{Latency: time.Millisecond / 2, ZoneLatency: 15 * time.Millisecond})}
		for range 48 {
			c.add()
			time.Sleep(20 * time.Millisecond)
		}
		time.Sleep(15 * time.Second)
		test(t, c)
	})
}

func (c *zonedCluster) add() *selkie.Node {
	at, zone := parttest.Addr(len(c.nodes)), fmt.Sprint("zone-", len(c.nodes)%3)
	c.network.Host(netip.MustParseAddrPort(at)).SetZone(zone)
	n := nodetest.Start(c.t, c.network, at, nodetest.Seeds(parttest.Addr(0)), func(cfg *selkie.Config) { cfg.Tags = map[string]string{"zone": zone} })
	c.nodes = append(c.nodes, n)
	return n
}

// crossings lets a member write a large value, and returns how many whole copies of it have crossed
// zones.
func (c *zonedCluster) crossings(writer *selkie.Node) int {
	const size = 60_000
	before := c.network.Sent()
	c.writes++
	assert.Must(c.t, writer.Map("m").Set(fmt.Sprint(c.writes), make([]byte, size)))
	time.Sleep(2 * time.Second)
	for _, n := range c.nodes {
		assert.Equal(c.t, "entries", n.Stats().MapEntries, c.writes)
	}
	return c.network.Sent().Since(before).CrossZone / size
}

// Rule R11.
func TestNewMembersAndChangedTagsSoonRespectZones(t *testing.T) {
	t.Parallel()
	long.Only(t)
	withZones(t, func(t *testing.T, c *zonedCluster) {
		joiner := c.add()
		assert.Must(t, joiner.WaitReady(t.Context()))
		time.Sleep(time.Second)
		assert.Equal(t, "crossings for a new member", c.crossings(joiner), 2)

		moved := c.nodes[4]
		c.network.Host(moved.Self().Addr()).SetZone("zone-2")
		assert.Must(t, moved.SetTag("zone", "zone-2"))
		c.crossings(c.nodes[0]) // The value arrives although the members may disagree about the zones.
		time.Sleep(5 * time.Second)
		assert.Equal(t, "crossings after a member has moved", c.crossings(c.nodes[0]), 2)
	})
}

// Rule R10.
func TestWriterWithANarrowUploadFallsBackOnTheRelays(t *testing.T) {
	t.Parallel()
	long.Only(t)
	withZones(t, func(t *testing.T, c *zonedCluster) {
		const writes, size = 40, 1000
		writer := c.network.Host(c.nodes[5].Self().Addr())
		writer.Limit(kilobits(256))
		before := writer.Sent()
		for i := range writes {
			assert.Must(t, c.nodes[5].Map("m").Set(fmt.Sprint(i), make([]byte, size)))
			time.Sleep(time.Second / 2)
		}
		time.Sleep(time.Second)
		for _, n := range c.nodes {
			assert.Equal(t, "entries", n.Stats().MapEntries, writes)
		}
		assert.AtMost(t, "copies of each write", writer.Sent().Since(before).Payload/(writes*size), 16)
	})
}
