package nodes

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/simnet"
)

// A member whose features are unknown must not be taken for one that is too old.

func TestFirstRequestKeepsItsDeadlineAfterAShortOutage(t *testing.T) {
	t.Parallel()
	nodetest.OnSimulatedLAN(t, 10, func(t *testing.T, network *simnet.Network, nodes []*selkie.Node) {
		server, callers := nodes[9], nodes[:9]
		var withDeadline atomic.Int32
		nodetest.Receive(server, func(m selkie.Message) {
			if _, ok := m.Deadline(); ok {
				withDeadline.Add(1)
			}
			nodetest.Echo(m)
		})
		nodetest.Cut(network, simnet.UDP|simnet.TCP, nodetest.Around(server.Self().Addr().String()))
		errs := make([]error, len(callers))
		var calls sync.WaitGroup
		for i, caller := range callers {
			nodetest.ForgetFeatures(caller)
			calls.Go(func() { errs[i] = nodetest.AskWithin(5*time.Second, caller, server, nil) })
		}
		time.Sleep(1500 * time.Millisecond)
		network.Change(func(c *simnet.Conditions) { c.Cut = nil })
		calls.Wait()
		assert.Equal(t, "the errors", errs, make([]error, len(callers)))
		assert.Equal(t, "requests with a deadline", int(withDeadline.Load()), len(callers))
	})
}
