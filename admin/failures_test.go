package admin_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/admin"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/transport/mem"
)

func wantInRoute(t *testing.T, h http.Handler, route string, parts ...string) {
	t.Helper()
	body := serve(h, http.MethodGet, "http://localhost/api/v1/"+route, "").Body.String()
	for _, part := range parts {
		if !strings.Contains(body, part) {
			t.Errorf("%s lacks %q: %s", route, part, body)
		}
	}
}

func TestDeathOfAFailingMemberIsNoRecovery(t *testing.T) {
	nodetest.OnLAN(t, 3, func(t *testing.T, _ *mem.Network, nodes []*selkie.Node) {
		h := admin.New(nodes[0], admin.Options{Public: true})
		offer(t, nodes[1], "web", "")
		offer(t, nodes[2], "web", "timeout")
		time.Sleep(5 * time.Second)
		wantInRoute(t, h, "overview", `"word":"failing"`)

		assert.Must(t, nodes[2].Close())
		time.Sleep(time.Minute)
		wantInRoute(t, h, "overview", `"word":"down","text":"Its endpoint on`, "(timeout). Now its member is down.")
	})
}

func TestNewMemberReportsAnEarlierOutage(t *testing.T) {
	nodetest.OnLAN(t, 3, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
		offer(t, nodes[2], "web", "")
		time.Sleep(5 * time.Second)
		assert.Must(t, nodes[2].Close())
		time.Sleep(10*time.Minute + 10*time.Second)

		newcomer := nodetest.Start(t, network, parttest.Addr(3), nodetest.Seeds(parttest.Addr(0)))
		h := admin.New(newcomer, admin.Options{Public: true})
		time.Sleep(4 * time.Second)
		wantInRoute(t, h, "overview", `"health":"outage"`, "web has no usable endpoint", "1 down")
		wantInRoute(t, h, "why?member="+parttest.Addr(2), "is down, for 10 min.", "Declared down")
	})
}

func TestCompleteListingDoesNotMissAMemberThatItNeverMet(t *testing.T) {
	nodetest.OnLAN(t, 3, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
		assert.Must(t, nodes[2].Close())
		time.Sleep(100 * time.Second)
		newcomer := nodetest.Start(t, network, parttest.Addr(3), nodetest.Seeds(parttest.Addr(0)))
		h := admin.New(newcomer, admin.Options{Public: true})
		time.Sleep(10 * time.Second)
		assert.Must(t, nodes[0].Leave(t.Context()))
		assert.Must(t, nodes[1].Leave(t.Context()))
		time.Sleep(time.Second)

		listing := serve(h, http.MethodGet, "http://localhost/api/v1/maps/m?complete=true", "")
		assert.Equal(t, "the status", listing.Code, http.StatusOK)
		wantInRoute(t, h, "members", `"state":"down"`, `"never_met":true`)
	})
}

func TestAgentIsNotCutOffFromMembersThatItNeverMet(t *testing.T) {
	nodetest.OnLAN(t, 4, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
		assert.Must(t, nodes[2].Close())
		assert.Must(t, nodes[3].Close())
		time.Sleep(100 * time.Second)
		newcomer := nodetest.Start(t, network, parttest.Addr(4), nodetest.Seeds(parttest.Addr(0)))
		h := admin.New(newcomer, admin.Options{Public: true})
		time.Sleep(10 * time.Second)
		assert.Must(t, nodes[0].Leave(t.Context()))
		assert.Must(t, nodes[1].Leave(t.Context()))
		time.Sleep(5 * time.Second)
		wantInRoute(t, h, "overview", `"health":"warning"`, "2 down")
	})
}
