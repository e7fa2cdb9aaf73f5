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

// Rule D1. The members 2 and 3 miss a deletion that the others forget, and meet each other first.
func TestDeletedKeyStaysDeletedWhenTwoMembersReturnTogether(t *testing.T) {
	t.Parallel()
	long.Only(t)
	synctest.Test(t, func(t *testing.T) {
		network, dirs := nodetest.NewSimulatedLAN(), []string{"", "", t.TempDir(), t.TempDir()}
		nodes := make([]*selkie.Node, len(dirs))
		begin := func(which ...int) {
			for _, i := range which {
				seeds := nodetest.Seeds(parttest.Addr(0), parttest.Addr(2))
				nodes[i] = nodetest.Start(t, network, parttest.Addr(i), keeping(dirs[i]), seeds, func(c *selkie.Config) { c.Protocol.Period = time.Minute })
			}
			time.Sleep(10 * time.Minute)
		}
		begin(0, 1, 2, 3)
		set(t, nodes[0].Map("m"), "revoked", "x")
		time.Sleep(10 * time.Minute)
		assert.Must(t, nodes[2].Close())
		assert.Must(t, nodes[3].Close())
		time.Sleep(10 * time.Minute)
		assert.Must(t, nodes[0].Map("m").Delete("revoked"))
		for i := range 17_000 {
			time.Sleep(time.Millisecond)
			assert.Must(t, nodes[0].Map("jobs").Delete(fmt.Sprint(i)))
		}
		time.Sleep(3*day + time.Hour)

		isAway := func(at netip.AddrPort) bool { return at == hostAt(2) || at == hostAt(3) }
		nodetest.Cut(network, simnet.UDP|simnet.TCP, func(from, to netip.AddrPort) bool { return isAway(from) != isAway(to) })
		begin(2, 3)
		network.Change(func(c *simnet.Conditions) { c.Cut = nil })
		time.Sleep(3 * time.Hour)
		for _, n := range nodes {
			wantEntries(t, n, "m", "")
		}
	})
}
