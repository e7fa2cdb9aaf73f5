package selkie

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/transport/mem"
)

func TestForgottenMemberIsNotListedUntilItReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		nodes := cluster(t, network, 4)
		n, gone := nodes[0], nodes[3].Self().ID
		for _, id := range []ID{gone, n.Self().ID, {}} {
			if n.Forget(id) == nil {
				t.Errorf("%v was forgotten", id)
			}
		}
		nodes[3].Close()
		settle(nodes[:3], func(n *Node) bool { return count(n, Down) == 1 })
		r := record(t, n)
		if err := n.Forget(gone); err != nil {
			t.Fatal(err)
		}
		if e := <-r.events; e.Kind != EventForgotten || e.Member.ID != gone {
			t.Errorf("got %v", e)
		}
		time.Sleep(3 * viewRefresh)
		wantStates(t, n, Down, 0)
		wantStates(t, nodes[1], Down, 1)

		back := start(t, network, parttest.Addr(3), seeds(parttest.Addr(1)))
		settle(nodes[:3], func(n *Node) bool { return count(n, Alive) == 4 })
		wantState(t, n, parttest.Addr(3), Alive)
		back.Close()
		time.Sleep(3 * viewRefresh)
		wantState(t, n, parttest.Addr(3), Down)
	})
}
