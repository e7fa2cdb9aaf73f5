package nodes

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/transport/mem"
)

func TestForgottenMemberIsNotListedUntilItReturns(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		nodes := nodetest.Cluster(t, network, 4)
		n, gone := nodes[0], nodes[3].Self().ID
		for _, id := range []selkie.ID{gone, n.Self().ID, {}} {
			if n.Forget(id) == nil {
				t.Errorf("%v was forgotten", id)
			}
		}
		nodes[3].Close()
		nodetest.Settle(t, nodes[:3], func(n *selkie.Node) bool { return nodetest.Count(n, selkie.Down) == 1 })
		r := nodetest.Record(t, n)
		if err := n.Forget(gone); err != nil {
			t.Fatal(err)
		}
		if e := <-r.Events; e.Kind != selkie.EventForgotten || e.Member.ID != gone {
			t.Errorf("got %v", e)
		}
		time.Sleep(3 * viewRefresh)
		nodetest.WantStates(t, n, selkie.Down, 0)
		nodetest.WantStates(t, nodes[1], selkie.Down, 1)

		back := nodetest.Start(t, network, parttest.Addr(3), nodetest.Seeds(parttest.Addr(1)))
		nodetest.Settle(t, nodes[:3], func(n *selkie.Node) bool { return nodetest.Count(n, selkie.Alive) == 4 })
		nodetest.WantState(t, n, parttest.Addr(3), selkie.Alive)
		back.Close()
		time.Sleep(3 * viewRefresh)
		nodetest.WantState(t, n, parttest.Addr(3), selkie.Down)
	})
}
