package recipes

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/internal/dev/agenttest"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

// registryAgents is the size of the clusters that BenchmarkBesideConsul compares. The last agent
// answers the queries.
const registryAgents = 10

// A serviceRegistry is a cluster of selkie or Consul on the loopback addresses of one machine. Each
// has the service "checked", whose check connects to port 8080 every 10 s.
type serviceRegistry struct {
	name, dns string
	asked     *daemon
	// register adds an instance with the label blue at an agent, or removes it.
	register func(agent int, service string, at netip.AddrPort, isOffered bool)
}

func startSelkieRegistry(b *testing.B, m *machine, name, binary string, subnet int) *serviceRegistry {
	r, dir := &serviceRegistry{name: name, dns: fmt.Sprintf("127.0.%d.%d:8600", subnet, registryAgents)}, socketDir(b)
	var clients []*client.Client
	for i := 1; i <= registryAgents; i++ {
		ip, admin := fmt.Sprintf("127.0.%d.%d", subnet, i), fmt.Sprintf("unix://%s/%d", dir, i)
		args := []string{"selkie", "agent", "--bind", ip, "--join", fmt.Sprintf("127.0.%d.1", subnet), "--insecure", "--admin", admin,
			"--dns", ip + ":8600", "--dns-domain", "service.consul"}
		if i == 1 {
			args = append(args, "--service", "checked=8080", "--check", "checked=tcp://127.0.0.1:8080", "--check-interval", "10s")
		}
		r.asked = m.start(&exec.Cmd{Path: binary, Args: args})
		r.asked.serves()
		c, err := client.New(admin, client.Options{})
		assert.Must(b, err)
		clients = append(clients, c)
	}
	r.register = func(agent int, service string, at netip.AddrPort, isOffered bool) {
		s := selkie.Service{Name: service, Addr: at}
		if name == "selkie" {
			s.Labels = "blue"
		}
		var err error
		if isOffered {
			err = clients[agent].Register(b.Context(), s, time.Hour)
		} else {
			_, err = clients[agent].Deregister(b.Context(), s)
		}
		assert.WantError(b, "a registration", err, nil)
	}
	return r
}

func startConsulRegistry(b *testing.B, m *machine) *serviceRegistry {
	r, c := &serviceRegistry{name: "consul", dns: fmt.Sprintf("127.0.9.%d:8600", registryAgents)}, m.client()
	for i := 1; i <= registryAgents; i++ {
		ip := fmt.Sprint("127.0.9.", i)
		args := []string{"agent", "-node", fmt.Sprint("n", i), "-bind", ip, "-client", ip, "-retry-join", "127.0.9.1", "-retry-interval", "1s",
			"-data-dir", fmt.Sprint("consul", i), "-hcl", "disable_update_check = true", "-hcl", "dns_config { use_cache = true }", "-log-level", "err"}
		switch {
		case i == 1:
			args = append(args, "-hcl", `service { name = "checked" port = 8080 check { tcp = "127.0.0.1:8080" interval = "10s" } }`)
		case i <= 4:
			args = append(args, "-server", "-bootstrap-expect", "3")
		}
		r.asked = m.startProgram("consul", args...)
	}
	r.register = func(agent int, service string, at netip.AddrPort, isOffered bool) {
		id, path := service+"-"+at.Addr().String(), "register"
		if !isOffered {
			path = "deregister/" + id
		}
		body := fmt.Sprintf(`{"ID":%q,"Name":%q,"Address":"%v","Port":%d,"Tags":["blue"]}`, id, service, at.Addr(), at.Port())
		request, err := http.NewRequestWithContext(b.Context(), http.MethodPut, fmt.Sprintf("http://127.0.9.%d:8500/v1/agent/service/%s", agent+1, path), strings.NewReader(body))
		assert.Must(b, err)
		response, err := c.Do(request)
		assert.Must(b, err)
		assert.Must(b, response.Body.Close())
	}
	return r
}

// ask returns how many addresses a service has, or -1 without an answer.
func (r *serviceRegistry) ask(conn net.Conn, service string) int {
	answer, _, err := new(dns.Client).ExchangeWithConn(new(dns.Msg).SetQuestion(service+".service.consul.", dns.TypeA), &dns.Conn{Conn: conn})
	if err != nil {
		return -1
	}
	return len(answer.Answer)
}

// usageOf returns the CPU time of a process, and its resident memory in MB.
func usageOf(b *testing.B, d *daemon) (cpu time.Duration, rss float64) {
	process := fmt.Sprint("/proc/", d.Cmd.Process.Pid)
	threads, err := os.ReadDir(process + "/task")
	assert.Must(b, err)
	for _, thread := range threads {
		text, _ := os.ReadFile(process + "/task/" + thread.Name() + "/schedstat") // The thread may have ended.
		first, _, _ := bytes.Cut(text, []byte(" "))
		nanos, _ := strconv.Atoi(string(first))
		cpu += time.Duration(nanos)
	}
	kB, err := strconv.Atoi(part(b, mustRead(b, process+"/status"), `^VmRSS:\s+(\d+)`))
	assert.Must(b, err)
	return cpu, float64(kB) / 1000
}

func instanceAddr(i int) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 1, byte(i / 250), byte(1 + i%250)}), 80)
}

// BenchmarkBesideConsul makes the comparison in docs/performance.md, also with the release that
// SELKIE_BASELINE names. It measures once, so run it with -benchtime 1x. SELKIE_BINARY names a
// build of selkie to use in place of the working tree.
func BenchmarkBesideConsul(b *testing.B) {
	m := newMachines(b, "host 10.0.0.5")[0]
	self := builtCommand(b)
	server := m.startWebServer(netip.Addr{}, 8080)
	all := []*serviceRegistry{startConsulRegistry(b, m), startSelkieRegistry(b, m, "selkie", cmp.Or(os.Getenv("SELKIE_BINARY"), self), 1)}
	if baseline := os.Getenv("SELKIE_BASELINE"); baseline != "" {
		all = append(all, startSelkieRegistry(b, m, "baseline", baseline, 2))
	}
	conns := make(map[*serviceRegistry]net.Conn)
	for _, r := range all {
		conn, err := m.dial(b.Context(), "udp", r.dns)
		assert.Must(b, err)
		conns[r] = conn
	}
	// await returns how long each registry needs until the checked service has so many addresses.
	await := func(want int) map[*serviceRegistry]time.Duration {
		began, took := time.Now(), make(map[*serviceRegistry]time.Duration)
		for ; len(took) < len(all) && time.Since(began) < time.Minute; <-time.After(50 * time.Millisecond) {
			for _, r := range all {
				if took[r] == 0 && r.ask(conns[r], "checked") == want {
					took[r] = time.Since(began)
				}
			}
		}
		assert.Equal(b, "the registries that have noticed", len(took), len(all))
		return took
	}
	await(1)
	b.Run("idle", func(b *testing.B) { measureIdle(b, all) })
	b.Run("checks", func(b *testing.B) {
		worst := make(map[string]float64)
		for range 4 {
			for want, event := range []string{"drop", "return"} {
				<-time.After(rand.N(10 * time.Second))
				if want == 0 {
					assert.Must(b, server.Close())
				} else {
					server = m.startWebServer(netip.Addr{}, 8080)
				}
				for r, took := range await(want) {
					worst[r.name+"-"+event+"-s"] = max(worst[r.name+"-"+event+"-s"], took.Seconds())
				}
			}
		}
		for unit, seconds := range worst {
			b.ReportMetric(seconds, unit)
		}
	})
	for _, r := range all {
		r.fill()
	}
	<-time.After(10 * time.Second)
	b.Run("queries", func(b *testing.B) {
		for _, r := range all {
			r.measureQueries(b, conns[r])
		}
	})
	b.Run("changes", func(b *testing.B) {
		measured := make(agenttest.Samples)
		for range 3 {
			for _, r := range all {
				measured.Add(r.name+"-p99-ms", r.measureChanges(b, conns[r]).Seconds()*1000)
			}
		}
		measured.Report(b)
	})
}

func measureIdle(b *testing.B, all []*serviceRegistry) {
	const period = 20 * time.Second
	before := make([]time.Duration, len(all))
	<-time.After(5 * time.Second)
	for i, r := range all {
		before[i], _ = usageOf(b, r.asked)
	}
	<-time.After(period)
	for i, r := range all {
		cpu, rss := usageOf(b, r.asked)
		b.ReportMetric(rss, r.name+"-MB")
		b.ReportMetric(float64((cpu-before[i]).Microseconds())/1000/period.Seconds(), r.name+"-idle-ms/s")
	}
}

// instances is how many instances a registry has while its queries are measured.
const instances = 1000

func (r *serviceRegistry) fill() {
	next := 0
	for service, count := range map[string]int{"s3": 3, "s30": 30, "s300": 300, "rest": instances - 333} {
		for range count {
			r.register(next%registryAgents, service, instanceAddr(next), true)
			next++
		}
	}
}

// measureQueries reports the cost of queries.
func (r *serviceRegistry) measureQueries(b *testing.B, conn net.Conn) {
	for _, service := range []string{"s3", "s30", "s300", "blue.s3", "blue.s30", "blue.s300"} {
		if r.ask(conn, service) <= 0 { // The baseline has no labels.
			continue
		}
		before, _ := usageOf(b, r.asked)
		queries := 0
		for began := time.Now(); time.Since(began) < 2*time.Second; queries++ {
			r.ask(conn, service)
		}
		after, _ := usageOf(b, r.asked)
		b.ReportMetric(float64(queries)/(after-before).Seconds(), r.name+"-"+service+"/CPU-s")
	}
}

// measureChanges returns the 99th percentile of a query while one instance changes every 100 ms.
func (r *serviceRegistry) measureChanges(b *testing.B, conn net.Conn) time.Duration {
	changing, stop := context.WithTimeout(b.Context(), 15*time.Second)
	defer stop()
	done := make(chan struct{})
	go func() {
		defer close(done)
		for i := 0; changing.Err() == nil || i%2 == 1; i++ {
			r.register(i/2%registryAgents, "s30", instanceAddr(instances), i%2 == 0)
			<-time.After(100 * time.Millisecond)
		}
	}()
	var latencies []time.Duration
	for ; changing.Err() == nil; <-time.After(5 * time.Millisecond) {
		began := time.Now()
		r.ask(conn, "s30")
		latencies = append(latencies, time.Since(began))
	}
	<-done
	slices.Sort(latencies)
	return latencies[len(latencies)*99/100]
}
