package networks

import (
	"fmt"
	"net"
	"testing"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/netns"
)

// Windows reserves hundreds of consecutive ports for TCP alone, and offers them for UDP one after
// another.
func TestFreePortIsFoundAmongManyThatAreTakenForTCP(t *testing.T) {
	t.Parallel()
	host := netns.New(t, 1).Ports[0]
	host.Run(t, "40000 40099", "tee", "/proc/sys/net/ipv4/ip_local_port_range") // of this namespace only
	host.Do(func() {
		for port := 40001; port <= 40099; port++ {
			taken, err := net.Listen("tcp4", fmt.Sprint(netns.Host(0), ":", port))
			if err != nil {
				t.Error(err)
				return
			}
			t.Cleanup(func() { taken.Close() })
		}
		for range 10 {
			transport, err := selkie.WireCompact.Listen(netns.Host(0).String() + ":0")
			if err != nil {
				t.Error(err)
				return
			}
			transport.Close()
		}
	})
}
