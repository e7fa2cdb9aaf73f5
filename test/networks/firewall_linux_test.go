package networks

import (
	"errors"
	"net"
	"net/netip"
	"reflect"
	"syscall"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/netns"
	"github.com/selkie-go/selkie/transport/stream"
)

func TestRejectionByICMPIsToldFromAClosedPort(t *testing.T) {
	t.Parallel()
	network := netns.New(t, 2)
	for rule, isRejected := range map[string]bool{"accept": false, "reject": true, "tcp dport 7946 reject with tcp reset": false} {
		network.Ports[1].Filter(t, "ip", "input", rule)
		var err error
		network.Ports[0].Do(func() { _, err = stream.Dial(t.Context(), netip.AddrPort{}, addr(1), stream.Limits{}) })
		if !errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, stream.ErrRejected) != isRejected {
			t.Errorf("with %q: %v", rule, err)
		}
		if reflect.TypeOf(err) != reflect.TypeFor[*net.OpError]() { // programs assert that, as for net.Dial
			t.Errorf("with %q the error is a %T", rule, err)
		}
	}
}

// The rule of a firewall may come between the first and the last packet of a handshake.
func TestRejectionOfTheLastPacketOfAHandshakeIsNoClosedPort(t *testing.T) {
	t.Parallel()
	network := netns.New(t, 2)
	network.Ports[1].Do(func() {
		if l, err := net.Listen("tcp", addr(1).String()); err != nil {
			t.Error(err)
		} else {
			t.Cleanup(func() { l.Close() })
		}
	})
	network.Ports[1].Filter(t, "ip", "input", "tcp flags & syn == 0 reject")
	for range 5 { // the system limits ICMP after that
		network.Ports[0].Do(func() {
			switch c, err := stream.Dial(t.Context(), netip.AddrPort{}, addr(1), stream.Limits{}); {
			case err == nil:
				c.Close()
			case !errors.Is(err, stream.ErrRejected):
				t.Error(err)
			}
		})
	}
}

func TestFirewallThatRejectsForLessThanTheLongestPauseKillsNobody(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 0)
	c.config.LongestPause, c.config.SuspicionFactor = 30*time.Second, 150
	for i := range 4 {
		c.start(i)
	}
	c.awaitOneView(20 * time.Second)
	endure(5 * period)
	c.network.Ports[3].Filter(t, "ip", "input", "reject")
	endure(10 * period)
	c.network.Ports[3].Filter(t, "ip", "input")
	if c.awaitOneView(healing); len(c.all("suspect")) == 0 {
		t.Error("nobody has noticed the firewall")
	}
	c.wantNoDowns(nil)
}
