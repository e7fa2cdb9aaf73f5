package leases

import (
	"cmp"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/leases/leasetest"
	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/metrics"
	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/services"
	"github.com/selkie-go/selkie/internal/api/server"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/leader"
	"github.com/selkie-go/selkie/transport/mem"
)

// A leaseRig has the parts of an agent that a lease touches, and a client of their API.
type leaseRig struct {
	leasetest.Rig
	name     string
	dir      string
	network  *mem.Network
	node     *selkie.Node
	services *services.Manager
	leases   *Service
	kernel   fakeKernel
}

// A setup has the settings about leases that all agents of a test share.
type setup struct {
	voters  []string
	mayVote bool
	ttl     time.Duration
}

var (
	oneVoter    = setup{voters: []string{"a"}}
	threeVoters = setup{voters: []string{"a", "b", "c"}}
)

// withLeaseRigs runs a test with some agents. Each has one letter of names as its name.
func withLeaseRigs(t *testing.T, names string, with setup, test func(*testing.T, []*leaseRig)) {
	t.Helper()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		network.Latency = time.Millisecond
		var rigs []*leaseRig
		for i, name := range names {
			r := &leaseRig{name: string(name), dir: filepath.Join(dir, string(name)), network: network}
			setName := func(c *selkie.Config) { c.Name = r.name }
			r.node = nodetest.Start(t, network, parttest.Addr(i), nodetest.Seeds(parttest.Addr(0)), setName)
			group := leader.Config{Voters: with.voters, TTL: cmp.Or(with.ttl, 5*time.Second)}
			if with.mayVote || slices.Contains(with.voters, r.name) {
				group.Dir = filepath.Join(dir, strconv.Itoa(i))
			}
			r.start(t, group)
			rigs = append(rigs, r)
		}
		time.Sleep(15 * time.Second)
		test(t, rigs)
	})
}

func (r *leaseRig) start(t *testing.T, group leader.Config) {
	t.Helper()
	r.services = services.New(services.Config{StandbyDir: r.dir, RunCheck: r.Check, Ports: &r.kernel, Log: r.Logger()})
	t.Cleanup(r.services.Close)
	r.services.Attach(r.node)
	r.leases = New(r.services, r.Logger())
	assert.Must(t, r.leases.Start(r.node, group))
	t.Cleanup(func() { r.leases.Close(time.Second) })

	const maxRequests = 1024
	var api *server.Server
	routes := r.leases.Routes(maxRequests, func() *server.Server { return api })
	maps.Copy(routes, r.services.Routes())
	routes["GET /metrics"] = metrics.Handler(r.node, nil, r.leases.Problems,
		metrics.Unchecked(r.leases.CollectMetrics), metrics.Unchecked(r.services.CollectMetrics)).ServeHTTP
	api = server.New(r.node, server.Config{
		MaxLeaseRequests: maxRequests,
		Problems:         r.leases.Problems,
		Warnings:         r.services.Warnings,
		Drainer:          r.services.Drainer(),
		Services:         r.services.All,
		HasLeases:        r.leases.IsInUse,
		Leases:           r.leases.Overview,
		Routes:           routes,
	})
	r.Connect(t, r.node, api, r.services)
}
