package recipes

import (
	"os/exec"
	"regexp"
	"syscall"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
)

// caddyPath returns where Caddy is. The test is skipped if that is missing, or too old for the
// guide.
func caddyPath(t testing.TB) string {
	t.Helper()
	path := programPath(t, "caddy")
	version, err := exec.Command(path, "version").Output()
	assert.Must(t, err)
	if regexp.MustCompile(`^v?2\.[0-7]\.`).Match(version) {
		t.Skipf("%s has no grace_period for SRV records: it is version %s", path, version)
	}
	return path
}

// startCaddy uses the configuration of the guide. Caddy keeps its files in the machine's root.
func (s *site) startCaddy(m *machine) *proxy {
	s.t.Helper()
	m.write("/Caddyfile", "{\n\tadmin off\n\tauto_https off\n}\n\n"+s.recipe(":8002 {"), 0o644)
	c := exec.Command(caddyPath(s.t), "run")
	c.Dir, c.Env, c.SysProcAttr = m.root, []string{"HOME=" + m.root}, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return &proxy{name: "Caddy", url: "http://127.0.0.1:8002/", machine: m, process: m.start(c), answered: make(map[string]bool)}
}

// Retries are off, because they would hide a drain that does not work.
func TestBalancersCaddyFailsNoRequestInARollingRestart(t *testing.T) {
	t.Parallel()
	s := newSite(t, long.Pick(2, 6), "lb_try_duration", "# lb_try_duration")
	backends := s.startBackends(s.machines)
	tr := s.sendThrough(s.startCaddy(s.balancer))
	for i, b := range backends {
		tr.awaitServers(b.server)
		b.agent.Stop() // It drains first.
		assert.Must(t, b.server.Close())
		tr.awaitServers(s.startBackend(s.machines[i]).server)
	}
	tr.wantNoFailure()
}

func TestBalancersCaddyFailsNoRequestWhileItsAgentRestarts(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1)
	web := s.startBackends(s.machines)[0]
	web.server.SetKeepAlivesEnabled(false) // so that each request needs DNS
	tr := s.sendThrough(s.startCaddy(s.balancer))
	assert.Equal(t, "exit status", s.dnsAgent.end(syscall.SIGUSR2), 0)
	<-time.After(long.Pick(2*time.Second, 7*time.Second)) // longer than refresh, and then than grace_period
	s.dnsAgent = s.startDNSAgent(s.balancer)
	tr.awaitServers(web.server)
	tr.wantNoFailure()
}
