package nodes

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/node/peer"
	"github.com/selkie-go/selkie/transport/mem"
)

func TestMemberThatIsTooOldIsRefusedUntilItIsUpgraded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const at = "10.0.9.9:7946"
		network := mem.NewNetwork()
		a, b := nodetest.Pair(t, network)
		seed := a.Self().Addr().String()
		old := nodetest.Start(t, network, at)
		nodetest.AnnounceFeatures(t, old, peer.RequiredFeatures>>1)
		assert.Must(t, old.SetSeeds([]string{seed}))

		// The old member takes a new identity whenever it learns that it is down.
		time.Sleep(time.Minute)
		for range 150 {
			for _, n := range []*selkie.Node{a, b} {
				nodetest.WantState(t, n, at, selkie.Down)
			}
			time.Sleep(time.Second)
		}
		for _, n := range []*selkie.Node{a, b} {
			problem := nodetest.ProblemOf(n, selkie.ProblemRefused)
			if !strings.Contains(problem, at+" runs a release that is too old") {
				t.Errorf("the problem does not name the old member: %q", problem)
			}
		}
		assert.WantError(t, "a request", nodetest.AskWithin(time.Second, a, old, nil), peer.ErrTooOld)

		assert.Must(t, old.Close())
		upgraded := nodetest.Start(t, network, at, nodetest.Seeds(seed))
		time.Sleep(5 * time.Second)
		for _, n := range []*selkie.Node{a, b, upgraded} {
			nodetest.WantStates(t, n, selkie.Alive, 3)
		}
		time.Sleep(time.Minute)
		nodetest.WantCalm(t, []*selkie.Node{a, b, upgraded})
	})
}
