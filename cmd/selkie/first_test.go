package main

import (
	"fmt"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/api/server"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/simnet"
)

// These tests ask a member that has just started without seeds and without a directory. It cannot
// tell whether it is the first of its cluster, or has restarted.

func startSeedless(t *testing.T, network *simnet.Network, services ...string) *subject {
	t.Helper()
	node := nodetest.Start(t, network, unsureAddr)
	offerOn(t, node, services...)
	assert.Must(t, node.WaitReady(t.Context()))
	assert.Equal(t, "the member knows its cluster", node.KnowsCluster() == nil, false)
	return &subject{t: t, node: node, api: server.New(node, server.Config{})}
}

func offerOn(t *testing.T, node *selkie.Node, names ...string) {
	t.Helper()
	var services []selkie.Service
	for _, name := range names {
		services = append(services, selkie.Service{Name: name, Addr: netip.AddrPortFrom(node.Self().Addr().Addr(), 80)})
	}
	assert.Must(t, node.SetServices(services))
}

func textEntry(key, value string) string {
	return fmt.Sprintf(`{"key":%q,"value_text":%q}`+"\n", key, value)
}

func TestAFirstMemberListsItsServicesAndImportsAtOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := startSeedless(t, nodetest.NewSimulatedLAN(), "web")
		began := time.Now()
		listing, said := s.mustRun("", "services")
		assert.Equal(t, "the service is listed", strings.Contains(listing, "web"), true)
		assert.Equal(t, "the warning", strings.Contains(said, incompleteWarning), true)
		w := s.request("/api/v1/services")
		assert.Equal(t, "the answer", fmt.Sprint(w.Code, " ", w.Header().Get("Selkie-Incomplete")), "200 true")

		for _, step := range []struct{ name, value, want string }{
			{"m", "1", "added: 1, changed: 0"},
			{"other", "1", "added: 1, changed: 0"},
			{"m", "2", "added: 0, changed: 1"},
		} {
			_, said := s.mustRun(textEntry("k", step.value), "map import "+step.name)
			assert.Equal(t, "the summary in "+said, strings.Contains(said, step.want), true)
		}
		assert.AtMost(t, "the time of all commands", time.Since(began), time.Second)
	})
}

func TestAFirstMemberWaitsWithAnEmptyListOfServices(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := startSeedless(t, nodetest.NewSimulatedLAN())
		s.run("services")
		assert.Must(t, s.node.KnowsCluster())
	})
}

func TestARestartedMemberWithoutSeedsGivesTheAnswersOfItsCluster(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := nodetest.NewSimulatedLAN()
		s := startSeedless(t, network, "web")
		other := nodetest.Start(t, network, seedAddr, nodetest.Seeds(unsureAddr))
		offerOn(t, other, "db", "web")
		assert.Must(t, other.WaitReady(t.Context()))
		for _, name := range []string{"plain", "replaced", "deleted", "tried"} {
			assert.Must(t, other.Map(name).Set("old", []byte("0")))
		}
		time.Sleep(time.Minute)
		assert.Must(t, s.node.Leave(t.Context()))
		assert.Must(t, s.node.Close())
		time.Sleep(2 * time.Second)

		s = startSeedless(t, network, "web")
		s.mustRun(textEntry("old", "1"), "map import plain")
		assert.Equal(t, "the import has waited", s.node.KnowsCluster() == nil, false)
		var asking sync.WaitGroup
		asking.Go(func() { s.mustRun(textEntry("new", "1"), "map import replaced --replace") })
		asking.Go(func() { s.mustRun(`{"key":"old","deleted":true}`, "map import deleted") })
		asking.Go(func() {
			_, said := s.mustRun(textEntry("old", "1"), "map import tried --dry-run")
			assert.Equal(t, "the summary in "+said, strings.Contains(said, "to change: 1"), true)
		})
		asking.Go(func() {
			owners, _ := s.mustRun("", "owners key --service web --count 2")
			assert.Equal(t, "the other member is an owner", strings.Contains(owners, seedAddr), true)
		})
		for _, route := range []string{"/api/v1/services/db", "/discovery/prometheus", "/discovery/traefik"} {
			asking.Go(func() {
				assert.Equal(t, route+" has the other member", strings.Contains(s.request(route).Body.String(), "10.0.0.2:80"), true)
			})
		}
		asking.Wait()

		time.Sleep(time.Minute)
		for name, want := range map[string]string{"plain": "1", "replaced": "", "deleted": "", "tried": "0"} {
			value, _ := other.Map(name).Get("old")
			assert.Equal(t, "the old key of the map "+name, string(value), want)
		}
	})
}
