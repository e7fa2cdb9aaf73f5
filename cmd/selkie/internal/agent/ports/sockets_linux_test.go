package ports

import (
	"net"
	"net/netip"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/netns"
)

func TestKernelListsListenersAndNoConnections(t *testing.T) {
	netns.New(t, 2).Ports[0].Do(func() {
		var config net.ListenConfig
		wanted := map[uint16]bool{1: true, 2: true, 3: true, 4: true, 5: true, 6: true}
		for _, at := range [][2]string{
			{"tcp4", "127.0.0.1:1"}, {"tcp4", ":2"}, {"tcp", ":3"}, {"tcp6", ":4"}, {"tcp4", ":7"},
		} {
			listener, err := config.Listen(t.Context(), at[0], at[1])
			if err != nil {
				t.Error(err)
				return
			}
			defer listener.Close()
		}
		server, err := config.ListenPacket(t.Context(), "udp4", ":5")
		if err != nil {
			t.Error(err)
			return
		}
		defer server.Close()

		own := netns.Host(0)
		for to, want := range map[netip.AddrPort]Answer{
			netip.AddrPortFrom(own, 1):             Refused,
			netip.AddrPortFrom(own, 2):             Accepted,
			netip.AddrPortFrom(own, 3):             Accepted,
			netip.AddrPortFrom(own, 4):             Refused,
			netip.AddrPortFrom(netns.Host(1), 1):   Unknown,
			netip.MustParseAddrPort("127.0.0.9:1"): Refused, // No interface has this address.
			netip.MustParseAddrPort("[::1]:4"):     Accepted,
		} {
			assert.Equal(t, "the answer of "+to.String(), Kernel{}.Connect(t.Context(), to), want)
		}
		table, err := Kernel{}.Sockets(wanted)
		assert.Equal(t, "the error", err, nil)
		assert.Equal(t, "the sockets", table, Table{
			1: {{IP: netip.MustParseAddr("127.0.0.1")}},
			2: {{IP: netip.IPv4Unspecified()}},
			3: {{IP: netip.IPv6Unspecified()}},
			4: {{IP: netip.IPv6Unspecified(), IsV6Only: true}},
			5: {{IP: netip.IPv4Unspecified(), IsUDP: true}},
		})
	})
}
