package recipes

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/agenttest"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"golang.org/x/sys/unix"
)

// checkResolver checks that a resolver on the balancer's machine follows the agent, whose API
// registers the instances.
func (s *site) checkResolver(ip string, restartAgent func()) {
	t, agent := s.t, s.balancer.api()
	resolver := &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return s.balancer.dial(ctx, network, ip+":53")
	}}
	await := func(want int) {
		t.Helper()
		agenttest.Eventually(t, 10*time.Second, func() error {
			ips, ipErr := resolver.LookupNetIP(t.Context(), "ip", "web.selkie.internal.")
			_, records, err := resolver.LookupSRV(t.Context(), "web", "tcp", "selkie.internal.")
			if len(ips) != want || len(records) != want {
				return errors.Join(fmt.Errorf("%d addresses and %d SRV records, want %d", len(ips), len(records), want), ipErr, err)
			}
			if want > 0 {
				_, err = resolver.LookupHost(t.Context(), records[0].Target)
			} else if cause, ok := errors.AsType[*net.DNSError](err); ok && cause.IsNotFound {
				return nil
			}
			return err
		})
	}
	for _, count := range []byte{0, 2, 200} { // the resolver must not keep the negative answer, and must switch to TCP
		for i := range count {
			at := netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 1, 0, 1 + i}), 8080)
			assert.Must(t, agent.Register(t.Context(), selkie.Service{Name: "web", Addr: at}, time.Hour))
		}
		await(int(count))
	}
	restartAgent()
	s.balancer.run("selkie", "drain", "--service", "web")
	await(0)
	s.balancer.run("selkie", "resume", "--service", "web")
	await(200)
}

func (s *site) restartDNSAgent() {
	s.dnsAgent.end(syscall.SIGUSR2)
	s.dnsAgent = s.startDNSAgent(s.balancer)
}

func TestDnsmasqForwardsToTheAgent(t *testing.T) {
	t.Parallel()
	s := newSite(t, 0)
	s.balancer.write("/dnsmasq.conf", "no-resolv\nno-hosts\nstop-dns-rebind\n"+s.recipe("server=/"), 0o644)
	s.balancer.startProgram("dnsmasq", "--keep-in-foreground", "--user=root", "--pid-file", "--log-facility=-", "--conf-file=dnsmasq.conf")
	s.checkResolver("127.0.0.1", s.restartDNSAgent)
}

func TestUnboundForwardsToTheAgent(t *testing.T) {
	t.Parallel()
	s := newSite(t, 0)
	// With a trust anchor for the root, as on Debian, Unbound refuses unsigned answers unless the
	// recipe allows them.
	s.balancer.write("/unbound.conf", `server:
		username: ""
		chroot: ""
		directory: ""
		pidfile: ""
		use-syslog: no
		interface: 127.0.0.1
		private-address: 10.0.0.0/8
		trust-anchor: ". DS 1 8 2 `+strings.Repeat("0", 64)+`"
		`+s.recipe("server:"), 0o644)
	s.balancer.startProgram("unbound", "-d", "-c", "unbound.conf")
	s.checkResolver("127.0.0.1", s.restartDNSAgent)
}

// addLink creates a link for systemd-resolved, with the file in which systemd-networkd would
// publish its settings.
func (m *machine) addLink(name, addr, settings string) {
	m.t.Helper()
	m.network.Run(m.t, "", "ip", "link", "add", name, "up", "type", "veth", "peer", "name", name+"-peer")
	m.network.Run(m.t, "", "ip", "link", "set", name+"-peer", "up")
	m.network.Run(m.t, "", "ip", "addr", "add", addr, "dev", name)
	var link *net.Interface
	var err error
	m.network.Do(func() { link, err = net.InterfaceByName(name) })
	assert.Must(m.t, err)
	m.write(fmt.Sprint("/run/systemd/netif/links/", link.Index), "ADMIN_STATE=configured\nOPER_STATE=routable\nLLMNR=no\n"+settings, 0o644)
}

func TestSystemdResolvedSendsOnlyTheDomainToTheAgent(t *testing.T) {
	t.Parallel()
	s := newSite(t, 0)
	m, recipe := s.balancer, s.recipe("[Match]")
	m.addLink("selkie", unitLine(t, recipe, "Address"), fmt.Sprintf("DNS=%s\nROUTE_DOMAINS=%s\nDNS_DEFAULT_ROUTE=%s\n",
		unitLine(t, recipe, "DNS"), strings.TrimPrefix(unitLine(t, recipe, "Domains"), "~"), unitLine(t, recipe, "DNSDefaultRoute")))
	m.addLink("uplink", "198.51.100.1/24", "DNS=127.0.0.1:5353\n")
	m.startProgram("dnsmasq", "--keep-in-foreground", "--user=root", "--pid-file", "--conf-file=/dev/null", "--no-resolv", "--port=5353",
		"--listen-address=127.0.0.1", "--local=/example/", "--host-record=www.example,198.51.100.7")

	m.install(programPath(t, "systemd-resolved"), "/usr/bin/systemd-resolved")
	m.write("/proc/sys/kernel/hostname", m.name, 0o644) // a plain file, because the machine has no procfs
	m.mkdir("/run/systemd/resolve")
	assert.Must(t, os.Chown(m.outside("/run/systemd/resolve"), 990, 990))
	resolved := m.command("systemd-resolved")
	resolved.SysProcAttr.Credential = &syscall.Credential{Uid: 990, Gid: 990}
	resolved.Env = []string{"SYSTEMD_LOG_TARGET=console"}
	resolved.SysProcAttr.AmbientCaps = []uintptr{unix.CAP_NET_BIND_SERVICE, unix.CAP_NET_RAW, unix.CAP_SETPCAP}
	m.start(resolved)
	s.checkResolver("127.0.0.53", s.restartDNSAgent)

	// The agent would delay a negative answer, because systemd-resolved waits for every server that
	// it has asked.
	s.dnsAgent.Signal(syscall.SIGSTOP)
	defer s.dnsAgent.Signal(syscall.SIGCONT)
	for name, code := range map[string]int{"www.example.": dns.RcodeSuccess, "missing.example.": dns.RcodeNameError} {
		conn, err := m.dial(t.Context(), "udp", "127.0.0.53:53")
		assert.Must(t, err)
		answer, _, err := (&dns.Client{Timeout: 4 * time.Second}).ExchangeWithConn(new(dns.Msg).SetQuestion(name, dns.TypeA), &dns.Conn{Conn: conn})
		assert.Must(t, errors.Join(err, conn.Close()))
		assert.Equal(t, "the code for "+name, answer.Rcode, code)
	}
}
