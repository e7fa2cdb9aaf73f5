package nodes

import (
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/transport/mem"
)

// Rule 3.11.
func TestJoiningOverStreamsAloneMakesNoSuspect(t *testing.T) {
	t.Parallel()
	long.Only(t)
	late := netip.MustParseAddrPort(parttest.Addr(50))
	for name, lost := range map[string]func(from, to netip.AddrPort) bool{
		"all datagrams":     func(_, _ netip.AddrPort) bool { return true },
		"to the newcomer":   func(_, to netip.AddrPort) bool { return to == late },
		"from the newcomer": func(from, _ netip.AddrPort) bool { return from == late },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				network := mem.NewNetwork()
				var cluster []*selkie.Node
				for i := range 4 {
					cluster = append(cluster, nodetest.Start(t, network, parttest.Addr(i), nodetest.Seeds(parttest.Addr(0))))
				}
				time.Sleep(10 * time.Second)
				network.Change(func(n *mem.Network) { n.Lost = lost })
				n := nodetest.Start(t, network, late.String())
				join(t, n, parttest.Addr(0))
				time.Sleep(30 * time.Second)
				for _, other := range cluster {
					self := other.Self()
					if m, ok := n.Member(self.ID.Addr().AddrPort()); !ok || m.State != selkie.Alive || self.Incarnation != 0 {
						t.Errorf("%v is %v for the newcomer, and has refuted %d times", self.ID, m.State, self.Incarnation)
					}
				}
			})
		})
	}
}
