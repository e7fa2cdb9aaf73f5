package server

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/servicetag"
)

func TestIdleStreamDoesNotMakeItsAnswerAgain(t *testing.T) {
	nodetest.WithNode(t, func(t *testing.T, node *selkie.Node) {
		var services []selkie.Service
		for i := range 100 {
			services = append(services, selkie.Service{Name: fmt.Sprint("s", i), Addr: netip.AddrPortFrom(netip.Addr{}, 80)})
		}
		assert.Must(t, node.SetServices(services))
		assert.Must(t, node.WaitReady(t.Context()))
		s := New(node, Config{})
		for _, q := range []serviceQuery{{watch: true}, {watch: true, all: true}} {
			updates := serviceUpdates{server: s, query: q}
			assert.Equal(t, "the first answer has the services", strings.Contains(string(updates.next()), "s99"), true)
			allocations := testing.AllocsPerRun(10, func() { updates.next() })
			assert.AtMost(t, "the allocations of an idle stream", int(allocations), 20)
		}
		before := s.inventory()
		assert.Equal(t, "the inventory is reused", s.inventory() == before, true)
		assert.Must(t, node.Withdraw("s99"))
		assert.Equal(t, "the offers after a change", len(s.inventory().offers), 99)
	})
}

func TestStreamReportsAnEndpointThatEndsByTimeAlone(t *testing.T) {
	nodetest.InRack(t, 3, func(t *testing.T, r *nodetest.Rack) {
		server := r.Nodes[1]
		assert.Must(t, server.Offer(nodetest.Web))
		assert.Must(t, server.SetTag(servicetag.Restarting, time.Now().Format(time.RFC3339)))
		time.Sleep(time.Second)
		assert.Must(t, server.Leave(t.Context()))
		time.Sleep(10 * time.Second)
		s := New(r.Nodes[0], Config{})
		usable := serviceUpdates{server: s, query: serviceQuery{watch: true}}
		all := serviceUpdates{server: s, query: serviceQuery{watch: true, all: true}}
		for _, updates := range []*serviceUpdates{&usable, &all} {
			assert.Equal(t, "the endpoint is stale", strings.Contains(string(updates.next()), `"stale":true`), true)
		}
		synctest.Sleep(servicetag.RestartTime)
		assert.Equal(t, "the endpoints", string(usable.next()), "[]")
		assert.Equal(t, "the offer has its new reason", strings.Contains(string(all.next()), "has not come back"), true)
	})
}
