package recipes

import (
	"fmt"
	"net"
	"net/netip"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// These tests check the section "Servers that callers cannot reach" of docs/reference/services.md.

// A pair is a machine with servers, and another that calls them.
type pair struct {
	t              *testing.T
	caller, server *machine
}

// newPair starts an agent on each machine. The flags are those of the server's agent.
func newPair(t *testing.T, flags string) pair {
	t.Helper()
	all := newMachines(t, "caller 10.0.0.5", "server 10.0.0.6")
	const agent = "selkie agent --insecure --use-hostname "
	all[0].startAgent(strings.Fields(agent + "--bind 10.0.0.5")...)
	all[1].startAgent(strings.Fields(agent + "--bind 10.0.0.6 --join 10.0.0.5 " + flags)...)
	return pair{t: t, caller: all[0], server: all[1]}
}

// awaitStatus waits until the agent of a machine shows a service with a status.
func (m *machine) awaitStatus(service, status string) {
	m.t.Helper()
	eventually(m.t, func() error {
		said, _ := m.try("selkie", "services", "--all", service) // It fails without an endpoint.
		if !strings.Contains(said, "  "+status+"\n") {
			return fmt.Errorf("%s does not show %s as %q:\n%s", m.name, service, status, said)
		}
		return nil
	})
}

// want waits for the status of a service, and until the caller can connect exactly if that is
// "usable".
func (p pair) want(service string, port uint16, status string) {
	p.t.Helper()
	eventually(p.t, func() error {
		var err error
		p.caller.network.Do(func() {
			var conn net.Conn
			dialer := net.Dialer{Timeout: time.Second}
			conn, err = dialer.DialContext(p.t.Context(), "tcp", netip.AddrPortFrom(p.server.ip, port).String())
			if err == nil {
				conn.Close()
			}
		})
		if connects := err == nil; connects != (status == "usable") {
			return fmt.Errorf("%s should be %s, but whether the caller connects is %v", service, status, connects)
		}
		return nil
	})
	p.caller.awaitStatus(service, status)
}

func TestNginxIsListedExactlyWhenAnotherMachineCanConnect(t *testing.T) {
	t.Parallel()
	p := newPair(t, "--service web=80")
	for _, c := range []struct{ listen, status string }{
		{"listen 127.0.0.1:80;", "not usable: listens only on loopback"},
		{"listen 80; listen [::]:80;", "usable"},
		{"listen [::]:80;", "not usable: listens only at another address"},
		{"listen [::]:80 ipv6only=off;", "usable"},
	} {
		const config = "daemon off; master_process off; pid nginx.pid; events {} http { access_log off; %s server { %s } }"
		var paths string
		for _, kind := range []string{"client_body", "proxy", "fastcgi", "uwsgi", "scgi"} {
			paths += kind + "_temp_path tmp; "
		}
		p.server.write("/nginx.conf", fmt.Sprintf(config, paths, c.listen), 0o644)
		nginx := p.server.startProgram("nginx", "-e", "stderr", "-p", p.server.root, "-c", "nginx.conf")
		p.want("web", 80, c.status)
		nginx.end(syscall.SIGKILL)
		p.want("web", 80, "not usable: no longer listens")
	}
}

func TestServersWithoutAListenerAtTheirAddressStayListed(t *testing.T) {
	t.Parallel()
	p := newPair(t, "--service local=81 --service inbound=82 --forwarded-port 82 --service udp=83 "+
		"--service remote=10.0.0.9:84 --service hidden=84")
	p.server.network.Run(t, `table ip nat {
		chain prerouting { type nat hook prerouting priority -100; tcp dport { 81, 82 } dnat to 10.0.0.6:8080; }
		chain output { type nat hook output priority -100; ip daddr 10.0.0.6 tcp dport 81 dnat to 10.0.0.6:8080; }
	}`, "nft", "-f", "-")
	p.server.startWebServer(netip.Addr{}, 8080)
	var socket net.PacketConn
	var err error
	p.server.network.Do(func() { socket, err = net.ListenUDP("udp4", &net.UDPAddr{Port: 83}) })
	assert.Must(t, err)
	defer socket.Close()
	for port := uint16(81); port <= 84; port++ {
		p.server.startWebServer(netip.MustParseAddr("127.0.0.1"), port)
	}
	// The look that finds the last listener has also seen the others.
	p.want("hidden", 84, "not usable: listens only on loopback")
	p.want("local", 81, "usable")
	p.want("inbound", 82, "usable")
	p.caller.awaitStatus("udp", "usable")
	p.caller.awaitStatus("remote", "usable")
}

func TestLoopbackAddressIsAnEndpointOnlyOnItsMachine(t *testing.T) {
	t.Parallel()
	for _, transport := range []string{"udp", "tcp"} {
		all := newMachines(t, "caller 10.0.0.5", "server 10.0.0.6")
		agent := "selkie agent --insecure --transport " + transport
		all[0].startAgent(strings.Fields(agent + " --bind 10.0.0.5")...)
		all[1].startAgent(strings.Fields(agent + " --bind 10.0.0.6 --join 10.0.0.5 --service db=127.0.0.1:5432")...)
		all[0].awaitStatus("db", "not usable: its address is the loopback of another machine")
		all[1].awaitStatus("db", "usable")
	}
}
