package presence_test

import (
	"net/netip"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/simnet"
	"github.com/selkie-go/selkie/presence"
)

func TestTableStallsAcrossACutOnceItHasToFetch(t *testing.T) {
	t.Parallel()
	long.Only(t)
	nodetest.OnSimulatedLAN(t, 3, func(t *testing.T, network *simnet.Network, nodes []*selkie.Node) {
		writer, err := presence.Open(nodes[1], "online")
		assert.Must(t, err)
		reader, err := presence.Open(nodes[2], "online")
		assert.Must(t, err)
		time.Sleep(5 * time.Second)

		bridge := nodes[0].Self().Addr()
		nodetest.Cut(network, simnet.UDP|simnet.TCP, func(from, to netip.AddrPort) bool { return from != bridge && to != bridge })
		assert.Must(t, writer.Set("small", nil))
		time.Sleep(20 * time.Second)
		assert.Must(t, writer.Set("large", make([]byte, 3000)))
		time.Sleep(time.Second)
		assert.Must(t, writer.Set("later", nil))
		time.Sleep(time.Minute)
		assert.Equal(t, "entries during the cut", reader.Stats().Entries, 1)
		assert.Equal(t, "the table is ready", reader.Ready() == nil, false)

		network.Change(func(c *simnet.Conditions) { c.Cut = nil })
		time.Sleep(time.Minute)
		assert.Equal(t, "entries after the cut", reader.Stats().Entries, 3)
	})
}
