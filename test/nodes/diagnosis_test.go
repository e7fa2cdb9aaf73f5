package nodes

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/transport/mem"
)

// TestSlowOwnerLearnsWhatWasLost, and a message that was sent to it alone is not
// lost because of broadcasts.
func TestSlowOwnerLearnsWhatWasLost(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		slow := make(chan struct{})
		said := make(chan string, 10)
		node := nodetest.Start(t, network, parttest.Addr(0), func(c *selkie.Config) { c.EventBuffer = 10 })
		nodetest.Receive(node, func(m selkie.Message) {
			if m.Kind == selkie.KindBroadcast {
				<-slow
			} else {
				said <- string(m.Payload)
			}
		})
		other := nodetest.Start(t, network, parttest.Addr(1), nodetest.Seeds(parttest.Addr(0)))
		time.Sleep(5 * time.Second)
		for i := range 31 { // one is being handled, ten wait
			if err := other.Broadcast(fmt.Append(nil, i)); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
		}
		if err := other.Send(t.Context(), node.Self().ID, []byte("important")); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Second)
		if got := nodetest.ProblemOf(node, selkie.ProblemLost); !strings.HasSuffix(got, "start: 20 broadcasts") {
			t.Errorf("it says %q, %+v", got, node.Stats())
		}
		close(slow)
		time.Sleep(time.Second)
		if len(said) != 1 || <-said != "important" {
			t.Errorf("%d more messages came", len(said))
		}
		if time.Sleep(incidentShown); nodetest.ProblemOf(node, selkie.ProblemLost) != "" {
			t.Errorf("it says still %q", nodetest.ProblemOf(node, selkie.ProblemLost))
		}
	})
}

// cut has everything lost that goes to or from an address.
func cut(network *mem.Network, at netip.AddrPort) {
	isCut := func(from, to netip.AddrPort) bool { return from == at || to == at }
	network.Change(func(n *mem.Network) { n.Lost, n.CutStream = isCut, isCut })
}

// TestNodeThatIsCutOffSaysSo also after it has declared the others down, in clusters
// of the smallest size for which it can be known, and larger ones.
func TestNodeThatIsCutOffSaysSo(t *testing.T) {
	t.Parallel()
	for _, size := range []int{4, 31} {
		t.Run(fmt.Sprint(size, " members"), func(t *testing.T) {
			if size > 10 {
				long.Only(t)
			}
			synctest.Test(t, func(t *testing.T) {
				network := mem.NewNetwork()
				nodes := nodetest.Cluster(t, network, size)
				time.Sleep(time.Minute)
				for _, n := range nodes {
					if all := n.Problems(); len(all) > 0 {
						t.Errorf("of %d, all well: %v", size, all)
					}
				}
				cut(network, nodes[1].Self().Addr())
				time.Sleep(12 * time.Second)
				for range 10 {
					if nodetest.ProblemOf(nodes[1], selkie.ProblemIsolated) == "" {
						t.Errorf("of %d, cut off: %v", size, nodes[1].Problems())
					}
					time.Sleep(time.Minute)
				}
				if all := nodes[0].Problems(); len(all) > 0 {
					t.Errorf("the others of %d: %v", size, all)
				}
				cut(network, netip.AddrPort{})
				time.Sleep(2 * time.Minute)
				for _, n := range nodes {
					if all := n.Problems(); len(all) > 0 {
						t.Errorf("of %d, healed: %v", size, all)
					}
				}
			})
		})
	}
}
