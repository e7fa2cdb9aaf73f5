package nodes

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/simnet"
)

// joinBesideMaps starts a node beside three servers, whose maps have some values of 50 kB. Their
// uploads take ten of these values in a second.
func joinBesideMaps(t *testing.T, values int, test func(t *testing.T, caller *selkie.Node, servers []*selkie.Node)) {
	t.Parallel()
	offer := func(c *selkie.Config) { c.Services = []selkie.Service{nodetest.Web} }
	nodetest.OnSimulatedLAN(t, 3, func(t *testing.T, network *simnet.Network, servers []*selkie.Node) {
		for i := range values {
			assert.Must(t, servers[0].Map("data").Set(fmt.Sprint(i), make([]byte, 50_000)))
		}
		time.Sleep(20 * time.Second)
		for _, n := range servers {
			network.Host(n.Self().Addr()).Limit(simnet.Resources{Rate: 4000 * simnet.Kilobit})
		}
		seeds := nodetest.Seeds(servers[0].Self().Addr().String())
		test(t, nodetest.Start(t, network, "10.0.9.9:7946", seeds), servers)
	}, offer)
}

// Rule J11.
func TestNewMemberResolvesServicesWhileItCopiesTheMaps(t *testing.T) {
	joinBesideMaps(t, 60, func(t *testing.T, caller *selkie.Node, servers []*selkie.Node) {
		began := time.Now()
		set, err := caller.Resolve(t.Context(), "web")
		assert.Must(t, err)
		assert.Equal(t, "the first endpoints", set.Len(), len(servers))
		assert.AtMost(t, "the wait for them", time.Since(began), 2*time.Second)
		assert.Equal(t, "the node is ready", caller.Ready() == nil, false)

		ended, cancel := context.WithCancel(t.Context())
		cancel()
		for caller.Ready() != nil {
			set, err := caller.Resolve(ended, "web")
			assert.Must(t, err)
			assert.Equal(t, "the endpoints during the copy", set.Len(), len(servers))
			_, err = caller.Resolve(ended, "absent")
			assert.Equal(t, "a service is denied", err == nil, caller.KnowsCluster() == nil)
			time.Sleep(time.Millisecond)
		}
	})
}

func TestUnknownServiceIsAwaitedDuringTheCopyOfTheMaps(t *testing.T) {
	joinBesideMaps(t, 60, func(t *testing.T, caller *selkie.Node, servers []*selkie.Node) {
		late := selkie.Service{Name: "late", Addr: nodetest.Web.Addr}
		time.AfterFunc(2*time.Second, func() { servers[1].Offer(late) })
		set, err := caller.Resolve(t.Context(), late.Name)
		assert.Must(t, err)
		assert.Equal(t, "the endpoints of a service that appears", set.Len(), 1)
		assert.Equal(t, "the node is ready", caller.Ready() == nil, false)

		watched := make(chan time.Time, 1)
		go func() {
			for range caller.WatchEndpoints(t.Context(), "absent") {
				watched <- time.Now()
				return
			}
		}()
		resolved := make(chan time.Time, 1)
		go func() {
			_, err := caller.Resolve(t.Context(), "absent")
			assert.Equal(t, "the error for an absent service", err, nil)
			resolved <- time.Now()
		}()
		assert.Must(t, caller.WaitReady(t.Context()))
		ready := time.Now()
		assert.Equal(t, "the delay of Resolve", (<-resolved).Sub(ready), 0)
		assert.Equal(t, "the delay of WatchEndpoints", (<-watched).Sub(ready), 0)
	})
}

func TestResolveStillWaitsForSmallMaps(t *testing.T) {
	joinBesideMaps(t, 4, func(t *testing.T, caller *selkie.Node, _ []*selkie.Node) {
		_, err := caller.Resolve(t.Context(), "web")
		assert.Must(t, err)
		assert.Equal(t, "the keys", caller.Maps()["data"], 4)
	})
}
