package joining_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/chans"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/joining"
	"github.com/selkie-go/selkie/internal/simnet"
)

// Rule J5.
func TestListsAreComparedIfTheSourceRefusesItsList(t *testing.T) {
	for name, blocked := range map[string]simnet.Protocols{"open": 0, "without UDP": simnet.UDP, "without TCP": simnet.TCP} {
		t.Run(name, func(t *testing.T) {
			nodetest.OnSimulatedLAN(t, 5, func(t *testing.T, network *simnet.Network, nodes []*selkie.Node) {
				source := nodes[0]
				nodetest.Part[*joining.Tracker](source).RefuseLists()
				ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
				defer cancel()
				go keepChangingTags(ctx, source)
				nodetest.Cut(network, blocked, nodetest.Around(parttest.Addr(5)))
				n := nodetest.Start(t, network, parttest.Addr(5), nodetest.Seeds(parttest.Addr(0)))
				assert.Must(t, n.WaitReady(ctx))
				nodetest.WantStates(t, n, selkie.Alive, 6)
			})
		})
	}
}

// keepChangingTags makes the checksum of a member's list differ from those of all other members.
func keepChangingTags(ctx context.Context, n *selkie.Node) {
	for i := 0; ctx.Err() == nil; i++ {
		if n.SetTag("count", fmt.Sprint(i)) != nil {
			return
		}
		_ = chans.Sleep(ctx, time.Millisecond/2<<min(i/4, 8)) // The loop checks the context.
	}
}
