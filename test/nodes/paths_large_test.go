package nodes

import (
	"testing"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/transport/mem"
)

// In a large cluster, ordinary traffic can replace the check after joining. That must not hide a
// firewall.
func TestBrokenPathOfANewcomerToALargeClusterIsNamed(t *testing.T) {
	t.Parallel()
	long.Only(t)
	const size = 70
	key := nodetest.WithKeys(selkie.NewKey())
	nodetest.OnLAN(t, size, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
		for i, c := range []struct {
			lost, cut func(string) nodetest.Rule
			want      string
		}{
			{lost: nodetest.Into, want: "datagrams: *incoming UDP"},
			{lost: nodetest.OutOf, want: "datagrams: *let UDP out"},
			{cut: nodetest.Into, want: "streams: *incoming TCP"},
			{cut: nodetest.OutOf, want: "streams: *let TCP out"},
		} {
			faulty := parttest.Addr(size + i)
			network.Change(func(n *mem.Network) {
				if c.lost != nil {
					n.Lost = c.lost(faulty)
				} else {
					n.CutStream = c.cut(faulty)
				}
			})
			n := nodetest.Start(t, network, faulty, nodetest.Seeds(parttest.Addr(0)), key)
			stayWell(t, noticeTime, nodes...)
			wantPaths(t, n, c.want)
			cutWhere(network, nil)
			assert.Must(t, n.Leave(t.Context()))
		}
	}, key)
}
