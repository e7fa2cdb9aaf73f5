package nodes

import (
	"net/netip"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/transport/mem"
)

// Gossip spreads the version of the tags meanwhile, so all members look for a value that only the
// writer has.
func TestChangedTagsSpreadAlthoughTheFirstQuestionsForThemAreLost(t *testing.T) {
	t.Parallel()
	nodetest.OnLAN(t, 30, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
		time.Sleep(time.Minute)
		for _, writer := range nodes[:10] {
			address := writer.Self().Addr()
			lossEnds := time.Now().Add(150 * time.Millisecond)
			network.Change(func(n *mem.Network) {
				n.Lost = func(_, to netip.AddrPort) bool { return to == address && time.Now().Before(lossEnds) }
			})
			assert.Must(t, writer.SetTag("role", "changed"))
			took := timeUntil(nodes, 0, func(n *selkie.Node) bool {
				m, _ := n.Member(address)
				role, _ := m.Tag("role")
				return role == "changed"
			})
			assert.AtMost(t, "the time until all have the tag", took, 2*time.Second)
			time.Sleep(5 * time.Second)
		}
	}, named("member"))
}
