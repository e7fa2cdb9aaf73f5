package recipes

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/internal/dev/agenttest"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
)

// These tests put real agents behind HAProxy and nginx. 'make balancers' runs their long forms.

const (
	// guideWait is how long the guide says to wait between a drain and the end of the server.
	guideWait = 3 * time.Second
	// webFlags are the flags with which the guide configures its service.
	webFlags = "--service web=8080 --check web=http://127.0.0.1:8080/healthz"
)

// replaceUnderLoad replaces six servers one after another.
func replaceUnderLoad(t *testing.T, drainTime string) *traffic {
	t.Helper()
	const servers = 6
	s := newSite(t, servers+1, "--drain-time 3s", "--drain-time "+drainTime)
	old, spare := s.startBackends(s.machines[:servers]), s.machines[servers]
	tr := s.startTraffic(s.balancer)
	for i, b := range old {
		tr.awaitServers(b.server)
		next := s.startBackend(spare)
		b.agent.Stop()
		assert.Must(t, b.server.Close())
		tr.awaitServers(next.server)
		spare = s.machines[i]
	}
	return tr
}

func TestBalancersFailNoRequestWhileServersAreReplaced(t *testing.T) {
	t.Parallel()
	replaceUnderLoad(t, "3s").wantNoFailure()
}

func TestBalancersFailRequestsWithoutADrain(t *testing.T) {
	t.Parallel()
	for _, p := range replaceUnderLoad(t, "0s").finish() {
		if len(p.failures) == 0 {
			t.Errorf("%s has failed no request, so the test with a drain proves nothing", p.name)
		}
	}
}

// An instanceHost is a machine whose web servers register themselves. Each has an IP of its own, as
// containers do.
type instanceHost struct {
	*machine
	agent   *client.Client
	lastIP  netip.Addr
	servers []webServer
}

// newInstanceSite returns a site with three hosts, over which the instances are spread.
func newInstanceSite(t testing.TB, instances int) (*site, []*instanceHost) {
	t.Helper()
	s := newSite(t, 3, webFlags, "--service ssh=22")
	var hosts []*instanceHost
	for i, m := range s.machines {
		subnet := netip.PrefixFrom(netip.AddrFrom4([4]byte{10, 1, byte(i), 0}), 24)
		m.network.Run(t, "", "ip", "route", "add", "local", subnet.String(), "dev", "lo")
		s.balancer.network.Run(t, "", "ip", "route", "add", subnet.String(), "via", m.ip.String())
		s.startWebAgent(m)
		hosts = append(hosts, &instanceHost{machine: m, agent: m.api(), lastIP: subnet.Addr()})
	}
	for i := range instances {
		hosts[i%len(hosts)].add()
	}
	s.awaitEndpoints(instances)
	return s, hosts
}

func (h *instanceHost) add() webServer {
	h.t.Helper()
	h.lastIP = h.lastIP.Next()
	return h.register(h.startWebServer(h.lastIP, 8080))
}

func (h *instanceHost) register(server webServer) webServer {
	h.t.Helper()
	assert.Must(h.t, h.agent.Register(h.t.Context(), selkie.Service{Name: "web", Addr: server.addr}, time.Hour))
	h.servers = append(h.servers, server)
	return server
}

// removeOldest shuts an instance down as the guide says.
func (h *instanceHost) removeOldest() {
	h.t.Helper()
	h.run("selkie", "deregister", "web="+h.servers[0].addr.String())
	<-time.After(guideWait)
	assert.Must(h.t, h.servers[0].Close())
	h.servers = h.servers[1:]
}

// deploy restarts all instances as the guide says. They are away for a second.
func (h *instanceHost) deploy() {
	h.t.Helper()
	h.run("selkie", "drain", "--service", "web", "deploy")
	<-time.After(guideWait)
	for _, server := range h.servers {
		assert.Must(h.t, server.Close())
	}
	<-time.After(time.Second)
	for i, server := range h.servers {
		h.servers[i] = h.startWebServer(server.addr.Addr(), server.addr.Port())
	}
	h.run("selkie", "resume", "--service", "web", "--wait", "30s")
}

func TestBalancersFailNoRequestWhileInstancesChange(t *testing.T) {
	t.Parallel()
	for _, instances := range []int{3, 30, 200} {
		t.Run(fmt.Sprint(instances), func(t *testing.T) {
			t.Parallel()
			s, hosts := newInstanceSite(t, instances)
			tr := s.startTraffic(s.balancer)
			for round := range long.Pick(1, 6) {
				from, to := hosts[round%len(hosts)], hosts[(round+1)%len(hosts)]
				moved := to.add()
				from.removeOldest()
				tr.awaitServers(moved, from.add())
				to.deploy()
				tr.awaitServers(to.servers...)
			}
			tr.wantNoFailure()
		})
	}
}

// nginx takes no part, because it does not read SRV records.
func TestBalancersUseEveryPortOfOneAddress(t *testing.T) {
	t.Parallel()
	s, hosts := newInstanceSite(t, 1)
	tr, host := s.sendThrough(s.startHAProxy(s.balancer)), hosts[0]
	keepLatest := func() {
		for ; len(host.servers) > 1; host.servers = host.servers[1:] {
			_, err := host.agent.Deregister(t.Context(), selkie.Service{Name: "web", Addr: host.servers[0].addr})
			assert.Must(t, err)
		}
		<-time.After(guideWait)
		tr.awaitServers(host.servers...)
	}
	for port := range uint16(4) { // the only endpoint moves
		host.register(host.startWebServer(host.lastIP, 8081+port))
		keepLatest()
	}
	for port := range uint16(199) {
		host.register(host.startWebServer(host.lastIP, 9000+port))
	}
	tr.awaitServers(host.servers...)
	keepLatest()
	tr.wantNoFailure()
	// Such a gap is so short that a request rarely falls into it.
	assert.Equal(t, "HAProxy's gaps without a server", strings.Count(tr.proxies[0].process.Output(), "has no server available"), 0)
}

func TestBalancersStopUsingTheLastEndpoint(t *testing.T) {
	t.Parallel()
	s, hosts := newInstanceSite(t, 1)
	tr, host := s.startTraffic(s.balancer), hosts[0]
	for _, command := range []string{"selkie drain --service web", "selkie deregister web=" + host.servers[0].addr.String()} {
		host.run("selkie", "resume", "--service", "web")
		tr.awaitServers(host.servers...)
		host.run(strings.Fields(command)...)
		<-time.After(guideWait)
		for _, p := range tr.proxies {
			if _, err := fetch(s.balancer.client(), p.url); err == nil {
				t.Errorf("%s still uses the server after %q", p.name, command)
			}
		}
	}
}

// Gossip still passes, so DNS keeps the server, and only HAProxy's retries can save the requests.
func TestBalancersRetryElsewhereIfAServerCannotBeReached(t *testing.T) {
	t.Parallel()
	s := newSite(t, 4)
	backends := s.startBackends(s.machines)
	// Kept connections would hide the retries, and their requests cannot be saved.
	for _, b := range backends {
		b.server.SetKeepAlivesEnabled(false)
	}
	tr := s.sendThrough(s.startHAProxyWith(s.balancer, ""))
	tr.awaitServers(backends[0].server, backends[1].server, backends[2].server, backends[3].server)
	s.machines[0].network.Filter(t, "ip", "input", fmt.Sprintf("ip saddr %v tcp dport 8080 tcp flags syn drop", s.balancer.ip))
	<-time.After(5 * time.Second)
	tr.wantNoFailure()
}

func TestBalancersStopUsingAServerBehindADeadLink(t *testing.T) {
	t.Parallel()
	s := newSite(t, 4)
	s.startBackends(s.machines)
	s.machines[0].network.Filter(t, "ip", "input", fmt.Sprintf("ip saddr %v drop", s.balancer.ip))
	s.balancer.network.Filter(t, "ip", "input", fmt.Sprintf("ip saddr %v drop", s.machines[0].ip))
	s.awaitEndpoints(3)
	tr := s.sendThrough(s.startHAProxy(s.balancer))
	<-time.After(guideWait)
	tr.wantNoFailure()
}

func TestBalancersLeaveSixOfEightServersThatLosePower(t *testing.T) {
	t.Parallel()
	s := newSite(t, 8)
	backends := s.startBackends(s.machines)
	proxy := s.startHAProxy(s.balancer)
	began := time.Now()
	for _, m := range s.machines[2:] {
		m.network.Run(t, "", "ip", "link", "set", "eth0", "down")
	}
	s.awaitEndpoints(2)
	// The verdicts would take more than half a minute.
	assert.AtMost(t, "the time until DNS omits them", time.Since(began), 15*time.Second)
	<-time.After(2 * guideWait)
	tr := s.sendThrough(proxy)
	tr.awaitServers(backends[0].server, backends[1].server)
	<-time.After(guideWait)
	tr.wantNoFailure()
}

// dropGossip makes machines drop the gossip that comes from some others, but no other traffic.
func dropGossip(at, from []*machine) {
	var rules []string
	for _, m := range from {
		rules = append(rules, fmt.Sprintf("ip saddr %v th sport 7946 drop", m.ip), fmt.Sprintf("ip saddr %v th dport 7946 drop", m.ip))
	}
	for _, m := range at {
		m.network.Filter(m.t, "ip", "input", rules...)
	}
}

// awaitStale waits until each agent has the problem stale, or until none has it.
func awaitStale(machines []*machine, want bool) {
	for _, m := range machines {
		agent := m.api()
		agenttest.Eventually(m.t, 2*time.Minute, func() error {
			problems, err := agent.Problems(m.t.Context())
			if slices.ContainsFunc(problems, func(p client.Problem) bool { return p.Kind == string(selkie.ProblemStale) }) != want {
				return errors.Join(fmt.Errorf("the problems of %s are %v", m.name, problems), err)
			}
			return err
		})
	}
}

func TestBalancersFailNoRequestWithoutGossip(t *testing.T) {
	t.Parallel()
	for _, count := range []int{1, 2} {
		t.Run(fmt.Sprint(count), func(t *testing.T) {
			t.Parallel()
			s := newSite(t, 2+count)
			servers, balancers := s.machines[:3], append([]*machine{s.balancer}, s.machines[3:]...)
			backends := s.startBackends(servers)
			for _, m := range balancers[1:] {
				s.startDNSAgent(m)
			}
			tr := s.startTraffic(balancers...)
			dropGossip(balancers, servers)
			dropGossip(servers, balancers)
			<-time.After(long.Pick(20*time.Second, 5*time.Minute))
			awaitStale(balancers, true)
			tr.awaitServers(backends[0].server, backends[1].server, backends[2].server)

			dropGossip(slices.Concat(balancers, servers), nil)
			awaitStale(balancers, false)
			s.awaitEndpoints(len(servers))
			tr.wantNoFailure()
		})
	}
}

// With a single endpoint, every moment in which DNS lacks it can fail a request.
func TestBalancersFailNoRequestWhileAgentsRestartOrReload(t *testing.T) {
	t.Parallel()
	for _, servers := range long.Pick([]int{1}, []int{1, 3}) {
		t.Run(fmt.Sprint(servers), func(t *testing.T) {
			t.Parallel()
			s := newSite(t, servers, webFlags, "--service web=8080 --config "+settingsPath)
			setCheck := func(m *machine, version int) {
				m.write(settingsPath, fmt.Sprintf(`check = ["web=http://127.0.0.1:8080/v%d"]`, version), 0o644)
			}
			restart := func(m *machine, agent *daemon) *daemon {
				assert.Equal(t, "exit status", agent.end(syscall.SIGUSR2), 0)
				<-time.After(guideWait) // so that every cached answer expires
				return m.startAgent(agent.Cmd.Args...)
			}
			for _, m := range s.machines {
				setCheck(m, 0)
			}
			backends := s.startBackends(s.machines)
			tr := s.startTraffic(s.balancer)
			for round := range long.Pick(1, 5) {
				for i, m := range s.machines {
					backends[i].agent = restart(m, backends[i].agent)
					setCheck(m, 1+round)
					m.run("selkie", "reload")
					assert.Equal(t, "endpoints after a reload", s.countEndpoints(), servers)
					<-time.After(guideWait)
				}
				s.dnsAgent = restart(s.balancer, s.dnsAgent)
				tr.awaitServers(backends[0].server)
			}
			tr.wantNoFailure()
		})
	}
}

func TestBalancersFailNoRequestWhileRestartsOverlap(t *testing.T) {
	t.Parallel()
	s := newSite(t, 2)
	web := s.startBackends(s.machines[:1])[0]
	s.startDNSAgent(s.machines[1]) // keeps the cluster alive
	tr := s.startTraffic(s.balancer)
	for _, order := range [][]**daemon{{&web.agent, &s.dnsAgent}, {&s.dnsAgent, &web.agent}} {
		for _, agent := range order {
			(*agent).end(syscall.SIGUSR2)
		}
		s.dnsAgent = s.startDNSAgent(s.balancer)
		tr.awaitServers(web.server)
		<-time.After(guideWait)
		web.agent = s.startWebAgent(s.machines[0])
		s.machines[0].run("selkie", "wait", "--members", "3")
	}
	tr.wantNoFailure()
}

func TestBalancersGetHalfOfTheEndpointsDespitePacketLoss(t *testing.T) {
	t.Parallel()
	s := newSite(t, 4)
	s.startBackends(s.machines)
	for _, m := range append(s.machines, s.balancer) {
		m.network.Filter(t, "ip", "input", "iifname eth0 numgen random mod 100 < 10 counter name one drop")
	}
	answers := make([]int, len(s.machines)+1) // by their number of endpoints
	end := time.Now().Add(long.Pick(15*time.Second, 10*time.Minute))
	for pace := time.Tick(50 * time.Millisecond); time.Now().Before(end); <-pace {
		answers[s.countEndpoints()]++
	}
	t.Logf("the balancer lost %d packets; answers with 0 to 4 endpoints: %v", s.balancer.network.Count(t, "ip", "one").Packets, answers)
	assert.Equal(t, "answers with less than half", answers[0]+answers[1], 0)
}
