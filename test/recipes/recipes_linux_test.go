package recipes

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"os/exec"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// These tests check what the recipes of the manual do when servers fail or machines go away.

// The servers have no health check, so only Traefik can save the requests.
func TestBalancersTraefikRetriesElsewhere(t *testing.T) {
	t.Parallel()
	s := newIdleDiscoverySite(t, 3, "--check web=http://127.0.0.1:8080/healthz", "")
	backends := s.startBackends(s.machines)
	p := s.startTraefikWith(s.recipe("http:\n  routers:"))
	tr := s.sendThrough(p)
	tr.awaitServers(backends[0].server, backends[1].server, backends[2].server)
	tr.stop()

	c := s.balancer.client()
	assert.Must(t, backends[0].server.Close())
	failed := countFailures(c, p.url, 300)
	assert.AtMost(t, "the failed requests with a closed port", failed, 3)

	// A request that a server has read must not be repeated, so each of those fails.
	received := s.machines[0].startAbortingServer()
	failed = countFailures(c, p.url, 12)
	if aborted := int(received.Load()); aborted == 0 || failed != aborted {
		t.Errorf("the server has aborted %d requests, and %d have failed", aborted, failed)
	}

	// Without the connect timeout, one of these requests would wait longer than its client does.
	s.machines[0].network.Filter(t, "ip", "input", "tcp dport 8080 drop")
	assert.Equal(t, "the failed requests with a silent port", countFailures(c, p.url, 3), 0)
}

// startAbortingServer starts a server that breaks off each request, and returns their count.
func (m *machine) startAbortingServer() *atomic.Int32 {
	m.t.Helper()
	var listener net.Listener
	var err error
	m.network.Do(func() { listener, err = net.ListenTCP("tcp4", &net.TCPAddr{Port: 8080}) })
	assert.Must(m.t, err)
	received := new(atomic.Int32)
	server := &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		received.Add(1)
		panic(http.ErrAbortHandler)
	})}
	go server.Serve(listener)
	m.t.Cleanup(func() { assert.Must(m.t, server.Close()) })
	return received
}

func countFailures(c *http.Client, address string, requests int) (failed int) {
	for range requests {
		if postBody(c, address) != nil {
			failed++
		}
	}
	return failed
}

// postBody sends a request with a body, which is the hardest kind to repeat.
func postBody(c *http.Client, address string) error {
	answer, err := c.Post(address, "text/plain", strings.NewReader("an order"))
	if err != nil {
		return err
	}
	if answer.StatusCode != http.StatusOK {
		err = errors.New(answer.Status)
	}
	return errors.Join(err, answer.Body.Close())
}

func TestBalancersTraefikKeepsARouterWhileItsOnlyMachineReboots(t *testing.T) {
	t.Parallel()
	s := newIdleDiscoverySite(t, 2)
	s.startBackends(s.machines[:1])
	m := s.machines[1]
	server := m.startWebServer(netip.Addr{}, 8081)
	line := strings.Fields("selkie agent --name api --bind 10.0.0.7 --join 10.0.0.5 --insecure --data-dir /var/lib/selkie --service api=8081")
	agent := m.startAgent(line...)
	router := "  routers:\n    api: {rule: \"PathPrefix(`/api`)\", service: api@http, middlewares: [retry]}\n"
	p := s.startTraefikWith(strings.Replace(s.recipe("http:\n  routers:"), "  routers:\n", router, 1))
	c := s.balancer.client()
	ask := func(want string) error {
		body, err := fetch(c, p.url+"api")
		if got := fmt.Sprint(body, err); !strings.Contains(got, want) {
			return fmt.Errorf("/api answers %q, want %q", got, want)
		}
		return nil
	}
	eventually(t, func() error { return ask(server.addr.String()) })

	agent.end(syscall.SIGTERM)
	eventually(t, func() error { return ask("503") })
	s.restartDNSAgent()
	end := time.Now().Add(2 * time.Second) // Traefik polls twice.
	for pace := time.Tick(50 * time.Millisecond); time.Now().Before(end); <-pace {
		assert.Must(t, ask("503"))
	}

	m.startAgent(line...)
	eventually(t, func() error {
		body, err := fetch(c, p.url+"api")
		if err == nil {
			assert.Equal(t, "the server of /api", body, fmt.Sprintf("# %v\n", server.addr))
		}
		return err
	})
}

func TestNginxRecipeReloadsOnlyAfterAChange(t *testing.T) {
	t.Parallel()
	programPath(t, "jq")
	s := &site{t: t, guide: shipped(t, "docs/agent/load-balancers.md")}
	script := exec.CommandContext(t.Context(), "sh", "-c", `selkie() { cat; }
		nginx() { grep -c server upstream.conf; }
		`+strings.ReplaceAll(s.recipe("selkie services web --watch"), "/etc/nginx/conf.d/", ""))
	script.Dir = t.TempDir()
	script.Stdin = strings.NewReader(`[{"addr":"10.0.0.6:80"}]
		[{"addr":"10.0.0.6:80","labels":"live"}]
		[{"addr":"10.0.0.6:80"},{"addr":"10.0.0.7:80"}]
		[{"addr":"10.0.0.6:80"},{"addr":"10.0.0.7:80","stale":true}]
		not JSON
		[]
`)
	out, err := script.Output()
	assert.Must(t, err)
	assert.Equal(t, "the server lines at each reload", strings.Fields(string(out)), []string{"2", "3", "1"})
}

func TestPrometheusAlertsOnlyWhenTheLiveLabelHasNoEndpoint(t *testing.T) {
	t.Parallel()
	all := newMachines(t, "monitor 10.0.0.5", "web 10.0.0.6", "canary 10.0.0.7")
	monitor, web, canary := all[0], all[1], all[2]
	start := func(m *machine, services string) *daemon {
		m.write("/metrics-token", discoveryToken, 0o600)
		return m.startAgent(strings.Fields(fmt.Sprintf("selkie agent --name %s --bind %v --join 10.0.0.5 --insecure "+
			"--admin http://%[2]v:7947 --metrics-token-file metrics-token %s", m.name, m.ip, services))...)
	}
	blue, green := web.startWebServer(netip.Addr{}, 8080), web.startWebServer(netip.Addr{}, 8081)
	start(monitor, "--service web=8080") // The service as a whole always has an endpoint.
	canaryAgent := start(canary, "--service canary.web=8080")
	webAgent := start(web, "--service blue.live.web=8080 --service green.web=8081 --check-interval 200ms "+
		"--check web:8080=tcp://127.0.0.1:8080 --check web:8081=tcp://127.0.0.1:8081")

	s := &site{t: t, guide: shipped(t, "docs/agent/services.md")}
	monitor.write("/live.yml", strings.Replace(s.recipe("groups:"), "for: 1m", "for: 0s", 1), 0o644)
	monitor.write("/alerts.yml", shipped(t, "deploy/prometheus/alerts.yml"), 0o644)
	monitor.write("/prometheus.yml", `
global: {scrape_interval: 250ms, evaluation_interval: 250ms}
rule_files: [alerts.yml, live.yml]
scrape_configs:
  - job_name: selkie
    authorization: {credentials_file: metrics-token}
    static_configs: [{targets: ["10.0.0.5:7947", "10.0.0.6:7947", "10.0.0.7:7947"]}]
`, 0o644)
	monitor.startProgram("prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=data", "--web.listen-address=127.0.0.1:9090")
	c := monitor.client()
	const (
		fires = `ALERTS{alertname="LiveWebUnavailable", alertstate="firing", severity="critical"}`
		// This includes the alerts that are pending. The rules have seen the last two seconds.
		andIsCalm = ` unless on () last_over_time(ALERTS{severity="critical"}[2s])`
	)
	awaitSample(t, c, `count(selkie_service_label_usable == 1) == 4 unless on () `+fires)

	assert.Must(t, green.Close())
	canaryAgent.end(syscall.SIGKILL)
	awaitSample(t, c, `max_over_time(selkie_service_label_usable{label="green"}[2s]) == 0 `+
		`and on () max_over_time(up{instance="10.0.0.7:7947"}[2s]) == 0`+andIsCalm)

	// The machine still has a usable instance, so the supplied rules ignore the one that fails.
	awaitSample(t, c, `vector(1) unless on () last_over_time(ALERTS{alertname="SelkieEndpointFailing"}[1s])`)

	web.startWebServer(netip.Addr{}, 8081)
	assert.Must(t, blue.Close())
	awaitSample(t, c, fires+` and on () selkie_service_usable{instance="10.0.0.6:7947"} == 1`)
	web.startWebServer(netip.Addr{}, 8080)
	awaitSample(t, c, `vector(1) unless on () `+fires)

	webAgent.end(syscall.SIGKILL)
	awaitSample(t, c, fires)
}

// awaitSample waits until a query to the local Prometheus has a result.
func awaitSample(t *testing.T, c *http.Client, query string) {
	t.Helper()
	eventually(t, func() error {
		<-time.After(200 * time.Millisecond)
		body, err := fetch(c, "http://127.0.0.1:9090/api/v1/query?query="+url.QueryEscape(query))
		if !strings.Contains(body, `"value"`) {
			return errors.Join(fmt.Errorf("%s has no result: %s", query, body), err)
		}
		return nil
	})
}
