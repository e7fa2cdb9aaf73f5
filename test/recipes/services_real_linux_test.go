package recipes

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// These tests run the commands and the configurations of docs/agent/services.md with Debian's
// programs.

func TestPrometheusScrapesEveryEndpoint(t *testing.T) {
	t.Parallel()
	s := newSite(t, 3, "127.0.0.1:8653", "127.0.0.1:53")
	for _, m := range s.machines {
		s.startBackend(m)
	}
	s.balancer.install(programPath(t, "prometheus"), "/usr/bin/prometheus")
	s.balancer.write("/etc/resolv.conf", "nameserver 127.0.0.1\n", 0o644)
	s.balancer.write("/etc/prometheus.yml", `global: {scrape_interval: 1s}
scrape_configs: [{job_name: web, dns_sd_configs: [{names: [_web._tcp.selkie.internal], refresh_interval: 1s}]}]`, 0o644)
	s.balancer.start(s.balancer.command("prometheus", "--config.file=/etc/prometheus.yml", "--storage.tsdb.path=/data", "--web.listen-address=127.0.0.1:9090"))
	c := s.balancer.client()
	eventually(t, func() error {
		<-time.After(200 * time.Millisecond)
		body, err := fetch(c, "http://127.0.0.1:9090/api/v1/query?query=up==1")
		for _, m := range s.machines {
			if !strings.Contains(body, strings.ReplaceAll(m.ip.String(), ".", "-")+".addr.selkie.internal:8080") {
				return errors.Join(fmt.Errorf("%s is not up: %s", m.name, body), err)
			}
		}
		return nil
	})
}

// dig returns what dig prints on the balancer's machine, with single spaces.
func (s *site) dig(question string) string {
	s.t.Helper()
	args := append([]string{"-r", "-p", "8653", "@127.0.0.1"}, strings.Fields(question)...)
	return strings.Join(strings.Fields(s.balancer.network.Run(s.t, "", programPath(s.t, "dig"), args...)), " ")
}

// awaitAnswer returns how long it takes until an answer has a text.
func (s *site) awaitAnswer(question, want string) time.Duration {
	s.t.Helper()
	began := time.Now()
	eventually(s.t, func() error {
		if got := s.dig(question); !strings.Contains(got, want) {
			<-time.After(100 * time.Millisecond)
			return fmt.Errorf("%s: want %q in %s", question, want, got)
		}
		return nil
	})
	return time.Since(began)
}

func TestDigGetsEachKindOfAnswer(t *testing.T) {
	t.Parallel()
	s := newSite(t, 3, "--dns ", "--service db=[fd00::7]:5432 --dns ")
	first, second := s.startBackend(s.machines[0]), s.startBackend(s.machines[1])
	const v6, soa = "fd000000000000000000000000000007.addr.selkie.internal.", "selkie.internal. 1 IN SOA ns.addr.selkie.internal. hostmaster.selkie.internal. 1 3600 600 86400 1"
	s.awaitAnswer("web.selkie.internal", "ANSWER: 2,")
	for question, wants := range map[string][]string{
		"A WEB.selkie.internal":                 {"flags: qr aa rd;", "WEB.selkie.internal. 1 IN A 10.0.0.6", "1 IN A 10.0.0.7"},
		"AAAA db.selkie.internal":               {"1 IN AAAA fd00::7"},
		"SRV _web._tcp.selkie.internal":         {"1 IN SRV 1 1 8080 10-0-0-7.addr.selkie.internal.", "10-0-0-7.addr.selkie.internal. 1 IN A 10.0.0.7"},
		"+tcp SRV _db._tcp.selkie.internal":     {"1 IN SRV 1 1 5432 " + v6, v6 + " 1 IN AAAA fd00::7"},
		"+noedns 10-0-0-6.addr.selkie.internal": {"1 IN A 10.0.0.6"},
		"10-0-0-99.addr.selkie.internal":        {"status: NOERROR", "ANSWER: 0,", soa},
		"mail.selkie.internal":                  {"status: NXDOMAIN", "ANSWER: 0,", soa},
		"a.b.selkie.internal":                   {"status: NXDOMAIN", soa},
		"example.com":                           {"status: REFUSED"},
	} {
		got := s.dig(question)
		if i := slices.IndexFunc(wants, func(want string) bool { return !strings.Contains(got, want) }); i >= 0 {
			t.Errorf("%s: want %q in %s", question, wants[i], got)
		}
	}
	assert.Must(t, first.server.Close())
	server := s.awaitAnswer("web.selkie.internal", "ANSWER: 1,")
	second.agent.end(syscall.SIGKILL)
	agent := s.awaitAnswer("web.selkie.internal", "ANSWER: 0,")
	if t.Logf("a killed server is in no answer after %v, a killed agent after %v", server, agent); server > 5*time.Second || agent > 3*time.Second {
		t.Error("that is too long")
	}

	s.balancer = s.machines[2] // whose seed is of another cluster
	s.balancer.start(s.balancer.command(strings.Fields("selkie agent --bind 10.0.0.8 --join 10.0.0.5 --cluster other --insecure --dns 127.0.0.1:8653")...)).serves()
	s.awaitAnswer("web.selkie.internal", "status: SERVFAIL")
}
