package server

import (
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/simnet"
)

func running(p *pool) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.running
}

func TestStreamsTakeNoRoomFromOtherRequests(t *testing.T) {
	nodetest.WithNode(t, func(t *testing.T, n *selkie.Node) {
		routes := []string{"events", "maps/m?WATCH", "maps/a%2Fb?key=k&watch=Batches", "services/web?%77atch=+yes"}
		s := New(n, Config{MaxRequests: 1, MaxStreams: 240})
		for i := range 240 {
			follow(t, s, routes[i%len(routes)])
		}
		wantAnswers(t, s, [][2]string{
			{"GET events", "503 no more than 240"},
			{"GET leases?watch=true", "503 no more than 240"},
			{"GET maps/m?watch=false", "200 []"},
			{"GET members?watch=true", "200 [{"},
		})
	})
}

// floodBehindCut cuts a member off, and sends it 100 requests a second without waiting for their
// answers. It calls beside once a second, and checks that writes work again after the cut.
func floodBehindCut(t *testing.T, request string, beside func(*testing.T, *Server), configure func(*selkie.Config)) {
	long.Only(t)
	nodetest.OnSimulatedLAN(t, 2, func(t *testing.T, network *simnet.Network, nodes []*selkie.Node) {
		s := withRoles(nodes[0], Config{MaxRequests: 16})
		nodetest.Cut(network, simnet.UDP|simnet.TCP, nodetest.Around(nodes[1].Self().Addr().String()))
		var flood sync.WaitGroup
		for i := range 1500 {
			flood.Go(func() {
				status := callAs(t.Context(), s, RoleAdmin, request).Code
				if status != http.StatusServiceUnavailable && status != http.StatusGatewayTimeout {
					t.Errorf("a request of the flood has the status %d", status)
				}
			})
			time.Sleep(10 * time.Millisecond)
			if i%100 == 50 {
				beside(t, s)
			}
		}
		flood.Wait()
		assert.Equal(t, "the writes that are still counted", running(s.guard.pools.writes)+running(&s.syncing), 0)
		network.Change(func(all *simnet.Conditions) { all.Cut = nil })
		time.Sleep(time.Minute)
		assert.Equal(t, "the status after the cut", callAs(t.Context(), s, RoleApp, request).Code, http.StatusOK)
	}, configure)
}

func TestWaitingWritesTakeNoRoomFromOtherRequests(t *testing.T) {
	for _, request := range []string{`POST maps/m {"key":"k"}`, `POST maps/m/batch {"entries":[{"key":"k"}]}`} {
		floodBehindCut(t, request, func(t *testing.T, s *Server) {
			assert.Equal(t, "a read", callAs(t.Context(), s, RoleApp, "GET members").Code, http.StatusOK)
			assert.Equal(t, "a write", callAs(t.Context(), s, RoleAdmin, `POST maps/other {"key":"k"}`).Code, http.StatusServiceUnavailable)
			assert.Equal(t, "the keys of the refused write", s.node.Maps()["other"], 0)
		}, func(*selkie.Config) {})
	}
}

func TestWaitingSyncsLeaveRoomForPlainWrites(t *testing.T) {
	for _, request := range []string{
		`POST maps/m {"key":"k","sync":true}`,
		`POST maps/m/batch {"entries":[{"key":"k"}],"sync":true}`,
	} {
		floodBehindCut(t, request, func(t *testing.T, s *Server) {
			assert.Equal(t, "a read", callAs(t.Context(), s, RoleApp, "GET members").Code, http.StatusOK)
			assert.Equal(t, "a plain write", callAs(t.Context(), s, RoleApp, `POST maps/m {"key":"k"}`).Code, http.StatusOK)
			assert.Equal(t, "a sync", callAs(t.Context(), s, RoleAdmin, "POST sync {}").Code, http.StatusServiceUnavailable)
		}, func(c *selkie.Config) { c.DataDir = t.TempDir() })
	}
}

func TestSyncCountsAsAWrite(t *testing.T) {
	assert.Equal(t, "its pool", routesByPattern["POST /api/v1/sync"].pool, writePool)
}
