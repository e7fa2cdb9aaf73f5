package nodes

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/api/server"
	"github.com/selkie-go/selkie/internal/concern"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/explain"
	"github.com/selkie-go/selkie/internal/insight"
	"github.com/selkie-go/selkie/internal/simnet"
)

func TestProblemWithSeedsHasTheRemedyForItsCause(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		isStrict bool
		want     concern.Kind
	}{
		"a silent seed":      {false, concern.NoSeed},
		"a strict bootstrap": {true, concern.UnprovenBootstrap},
	} {
		synctest.Test(t, func(t *testing.T) {
			network := nodetest.NewSimulatedLAN()
			nodetest.Cut(network, simnet.UDP|simnet.TCP, nodetest.Around("10.0.0.2:1"))
			n := nodetest.Start(t, network, "10.0.0.1:1", nodetest.Seeds("10.0.0.1:1", "10.0.0.2:1"), func(c *selkie.Config) { c.StrictBootstrap = test.isStrict })
			time.Sleep(time.Minute)
			assert.Equal(t, name, insight.Of(n).Problems()[0].Causes[0].Kind, test.want)
		})
	}
}

func TestOverviewDoesNotCountSilentMachinesAsUsable(t *testing.T) {
	t.Parallel()
	nodetest.OnSimulatedLAN(t, 3, func(t *testing.T, network *simnet.Network, nodes []*selkie.Node) {
		for _, n := range nodes {
			assert.Must(t, n.Offer(selkie.Service{Name: "web", Addr: netip.MustParseAddrPort("0.0.0.0:80")}))
		}
		api := server.New(nodes[0], server.Config{Token: "a token for this test"})
		time.Sleep(time.Minute)
		nodetest.Cut(network, simnet.UDP|simnet.TCP, nodetest.Around(nodes[0].Self().Addr().String()))
		time.Sleep(25 * time.Second)
		request := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "http://localhost/api/v1/overview", nil)
		request.Header.Set("Authorization", "Bearer a token for this test")
		answer := httptest.NewRecorder()
		api.ServeHTTP(answer, request)
		var overview explain.Overview
		assert.Must(t, json.Unmarshal(answer.Body.Bytes(), &overview))
		assert.Equal(t, "the level", overview.Level, concern.Outage)
		assert.Equal(t, "usable and offered", []int{overview.Services[0].Have, overview.Services[0].Of}, []int{1, 3})
	})
}
