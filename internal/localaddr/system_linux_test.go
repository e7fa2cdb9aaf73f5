package localaddr_test

import (
	"fmt"
	"net"
	"net/netip"
	"os/exec"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/netns"
	"github.com/selkie-go/selkie/internal/localaddr"
)

// onBusyHost calls a function on a machine with some pairs of interfaces, which have all kinds of
// addresses.
func onBusyHost(t *testing.T, pairs int, f func()) {
	t.Helper()
	script := "link add p2p type veth peer name peer\naddr add 10.2.0.1 peer 10.2.0.2 dev p2p\naddr add 10.3.0.1/32 dev peer\n"
	for i := range pairs {
		script += fmt.Sprintf("link add v%d up type veth peer name w%[1]d\naddr add 10.1.%[1]d.1/24 dev v%[1]d\n", i)
		script += fmt.Sprintf("addr add fd00:%d::1/64 dev w%[1]d\n", i)
	}
	netns.New(t, 1).Ports[0].Do(func() {
		ip := exec.CommandContext(t.Context(), "ip", "-batch", "-")
		ip.Stdin = strings.NewReader(script)
		if said, err := ip.CombinedOutput(); err != nil {
			t.Errorf("%v: %s", err, said)
			return
		}
		f()
	})
}

func TestInterfacesAreThoseOfPackageNet(t *testing.T) {
	onBusyHost(t, 3, func() {
		all, err := localaddr.This().Interfaces(localaddr.WithNames)
		assert.WantError(t, "the list", err, nil)
		for _, got := range all {
			link, _ := net.InterfaceByName(got.Name)
			addrs, _ := link.Addrs()
			want := localaddr.Interface{Name: link.Name, IsUp: link.Flags&net.FlagUp != 0}
			for _, a := range addrs {
				prefix := netip.MustParsePrefix(a.String())
				want.Addrs = append(want.Addrs, prefix.Addr())
				if prefix.IsSingleIP() {
					want.Floating = append(want.Floating, prefix.Addr())
				}
			}
			assert.Equal(t, "an interface", fmt.Sprint(got), fmt.Sprint(want))
		}
		assert.Equal(t, "the machine has its end of a link", localaddr.This().Has(netip.MustParseAddr("10.2.0.1")), true)
		assert.Equal(t, "the machine has the peer's end", localaddr.This().Has(netip.MustParseAddr("10.2.0.2")), false)
	})
}

func TestListingGrowsLinearlyWithTheInterfaces(t *testing.T) {
	const pairs = 50
	onBusyHost(t, pairs, func() {
		for _, detail := range []localaddr.Detail{localaddr.OnlyAddrs, localaddr.WithNames} {
			allocations := testing.AllocsPerRun(3, func() { _, _ = localaddr.This().Interfaces(detail) })
			assert.AtMost(t, "the allocations for each interface", int(allocations)/(2*pairs), 25)
		}
	})
}
