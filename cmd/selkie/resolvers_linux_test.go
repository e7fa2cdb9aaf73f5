package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/internal/dev/agenttest"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"golang.org/x/sys/unix"
)

// checkResolver checks that a resolver on the balancer's machine follows the agent, whose API registers the instances.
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
	// With a trust anchor for the root, as on Debian, Unbound refuses unsigned answers unless the recipe allows them.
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

func TestSystemdResolvedForwardsToPort53OfTheUnit(t *testing.T) {
	t.Parallel()
	s := newIdleSite(t, 0)
	m, unit := s.balancer, newService(s.balancer, selkie.NewKey())
	m.env = append(m.env, "SELKIE_JOIN="+m.ip.String())
	unit.add(s.recipe("dns = "))
	_, err := m.try(unit.words("ExecStart")...)
	for _, setting := range []string{"CapabilityBoundingSet", "AmbientCapabilities"} {
		clitest.WantError(t, "start without the drop-in file", err, "the capability "+unitLine(t, s.recipe("[Service]"), setting)+";")
	}
	unit.capabilities = []uintptr{unix.CAP_NET_BIND_SERVICE}
	unit.start()

	m.install(programPath(t, "systemd-resolved"), "/usr/bin/systemd-resolved")
	m.write("/etc/systemd/resolved.conf.d/selkie.conf", s.recipe("[Resolve]"), 0o644)
	m.write("/proc/sys/kernel/hostname", m.name, 0o644) // a plain file, because the machine has no procfs
	m.mkdir("/run/systemd/resolve")
	m.give("/run/systemd/resolve", 0o755)
	resolved := m.command("systemd-resolved")
	resolved.Env = []string{"SYSTEMD_LOG_TARGET=console"}
	resolved.SysProcAttr.AmbientCaps = []uintptr{unix.CAP_NET_BIND_SERVICE, unix.CAP_NET_RAW, unix.CAP_SETPCAP}
	m.start(resolved)
	s.checkResolver("127.0.0.53", func() {
		unit.main.end(unix.SignalNum(unit.line("RestartKillSignal")))
		unit.wantNotice("STOPPING=1")
		unit.start()
	})
}
