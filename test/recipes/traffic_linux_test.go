package recipes

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"
)

// A proxy is a running load balancer, with the results of the requests that were sent through it.
type proxy struct {
	name, url string
	machine   *machine
	process   *daemon

	mu       sync.Mutex
	requests int
	failures []string
	slowest  time.Duration
	answered map[string]bool // has the body of each response
}

// startHAProxy uses the configuration of the guide, but without retries.
func (s *site) startHAProxy(m *machine) *proxy {
	s.t.Helper()
	return s.startHAProxyWith(m, "    retries 0\n")
}

// startHAProxyWith adds some lines to the configuration of the guide.
func (s *site) startHAProxyWith(m *machine, lines string) *proxy {
	s.t.Helper()
	m.write("/haproxy.cfg", s.recipe("resolvers selkie")+lines, 0o644)
	process := m.startProgram("haproxy", "-db", "-n", "100", "-f", "haproxy.cfg")
	return &proxy{name: "HAProxy", url: "http://127.0.0.1:8000/", machine: m, process: process, answered: make(map[string]bool)}
}

// startNginx uses the configuration of the guide, but without retries.
func (s *site) startNginx(m *machine) *proxy {
	s.t.Helper()
	m.write("/nginx.conf", `daemon off; master_process off; pid nginx.pid; events {}
		http {
			access_log off; proxy_next_upstream off;
			client_body_temp_path temp; proxy_temp_path temp; fastcgi_temp_path temp; uwsgi_temp_path temp; scgi_temp_path temp;
		`+s.recipe("server {")+"}", 0o644)
	process := m.startProgram("nginx", "-e", "stderr", "-p", m.root, "-c", "nginx.conf")
	return &proxy{name: "nginx", url: "http://127.0.0.1:8001/", machine: m, process: process, answered: make(map[string]bool)}
}

func (p *proxy) request(c *http.Client) {
	began := time.Now()
	body, err := fetch(c, p.url)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.requests++
	p.slowest, p.answered[body] = max(p.slowest, time.Since(began)), true
	if err != nil {
		p.failures = append(p.failures, fmt.Sprint(began.Format(time.StampMilli), ": ", err))
	}
}

// traffic is a steady stream of requests through some proxies.
type traffic struct {
	t       testing.TB
	proxies []*proxy
	stop    func()
}

// startTraffic starts both proxies on some machines, and sends requests through them.
func (s *site) startTraffic(balancers ...*machine) *traffic {
	s.t.Helper()
	var proxies []*proxy
	for _, m := range balancers {
		proxies = append(proxies, s.startHAProxy(m), s.startNginx(m))
	}
	return s.sendThrough(proxies...)
}

// sendThrough sends each proxy about 170 requests a second once it has a server.
func (s *site) sendThrough(proxies ...*proxy) *traffic {
	s.t.Helper()
	ctx, cancel := context.WithCancel(s.t.Context())
	var callers sync.WaitGroup
	tr := &traffic{t: s.t, proxies: proxies, stop: func() {
		cancel()
		callers.Wait()
	}}
	s.t.Cleanup(tr.stop)
	for _, p := range tr.proxies {
		for range 4 {
			c := p.machine.client()
			eventually(s.t, func() error {
				_, err := fetch(c, p.url)
				return err
			})
			callers.Go(func() {
				for pace := time.Tick(23 * time.Millisecond); ctx.Err() == nil; <-pace {
					p.request(c)
				}
			})
		}
	}
	return tr
}

// awaitServers waits until each proxy has sent a new request to each of the servers.
func (tr *traffic) awaitServers(servers ...webServer) {
	tr.t.Helper()
	for _, p := range tr.proxies {
		p.mu.Lock()
		clear(p.answered)
		p.mu.Unlock()
	}
	for _, p := range tr.proxies {
		eventually(tr.t, func() error {
			p.mu.Lock()
			defer p.mu.Unlock()
			for _, server := range servers {
				if !p.answered[fmt.Sprintf("# %v\n", server.addr)] {
					return fmt.Errorf("%s sends no request to %v", p.name, server.addr)
				}
			}
			return nil
		})
	}
}

// finish ends the requests after one more second, in which the last change can show, and logs the
// results.
func (tr *traffic) finish() []*proxy {
	tr.t.Helper()
	<-time.After(time.Second)
	tr.stop()
	for _, p := range tr.proxies {
		tr.t.Logf("%s: %d of %d requests failed, and the slowest took %v", p.name, len(p.failures), p.requests, p.slowest.Round(time.Millisecond))
	}
	return tr.proxies
}

func (tr *traffic) wantNoFailure() {
	tr.t.Helper()
	for _, p := range tr.finish() {
		if len(p.failures) > 0 {
			tr.t.Errorf("%s on %s: the first failure is %s, and the last %s", p.name, p.machine.name, p.failures[0], p.failures[len(p.failures)-1])
		}
	}
}
