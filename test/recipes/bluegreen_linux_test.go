package recipes

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestBalancersHAProxyFailsNoRequestInABlueGreenSwitch(t *testing.T) {
	t.Parallel()
	liveName := part(t, shipped(t, "docs/agent/load-balancers.md"), "For a label, write `([^`]+)`")
	s := newSite(t, 1, "_web._tcp.selkie.internal", liveName, webFlags, "--config "+settingsPath)
	m := s.machines[0]
	blue := m.startWebServer(netip.Addr{}, 8080)
	green := m.startWebServer(netip.Addr{}, 8081)
	settings := s.recipe(`service = ["blue.live.web=`)
	m.write(settingsPath, settings, 0o644)
	m.startAgent(strings.Fields(s.recipe("selkie agent --name web-1"))...)
	s.awaitEndpoints(2)
	haproxy := s.startHAProxy(s.balancer)
	tr := s.sendThrough(haproxy)
	haproxy.wantOnly(t, blue)

	relabel := func(from, to string) {
		settings = strings.Replace(settings, from, to, 1)
		m.write(settingsPath, settings, 0o644)
		m.run("selkie", "reload")
	}
	relabel("green.web", "green.live.web")
	relabel("blue.live.web", "blue.web")
	<-time.After(guideWait)
	haproxy.wantOnly(t, green)
	assert.Must(t, blue.Close())
	tr.wantNoFailure()
}

// wantOnly checks that the proxy sends a series of requests to one server.
func (p *proxy) wantOnly(t *testing.T, server webServer) {
	t.Helper()
	c := p.machine.client()
	for range 10 {
		body, err := fetch(c, p.url)
		assert.Must(t, err)
		assert.Equal(t, "the server that answers", body, fmt.Sprintf("# %v\n", server.addr))
	}
}
