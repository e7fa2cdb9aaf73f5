package selkie

import (
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/node/discovery/seedset"
	"github.com/selkie-go/selkie/transport/mem"
)

func TestLookupPrefersOurFamily(t *testing.T) {
	names(t, map[string][]string{"both": {"::2", "10.0.0.2"}, "six": {"::2"}})
	for _, c := range []struct{ name, self, want string }{
		{"both", "10.0.0.1:1", "[10.0.0.2:7946]"},
		{"both:5", "[::1]:1", "[[::2]:5]"},
		{"six", "10.0.0.1:1", "[[::2]:7946]"},
		{"six:65536", "10.0.0.1:1", "[]"},
	} {
		found, _ := lookupSeed(t.Context(), c.name, netip.MustParseAddrPort(c.self))
		assert.Equal(t, c.name, fmt.Sprint(found), c.want)
	}
}

func TestZoneMayBeTheNameOfAnInterface(t *testing.T) {
	all, _ := net.Interfaces()
	if len(all) == 0 {
		t.Skip("there is no interface")
	}
	id, err := identify(netip.AddrPortFrom(netip.MustParseAddr("fe80::1").WithZone(all[0].Name), 1), 1)
	assert.Must(t, err)
	assert.Equal(t, "zone", addrOf(id).Addr().Zone(), fmt.Sprint(all[0].Index))
}

func TestLinkLocalAddressKeepsItsZoneAndPort(t *testing.T) {
	for at, want := range map[string]string{"[fe80::1%1]:5": "[fe80::1%1]:5", "fe80::1%1": "[fe80::1%1]:7946"} {
		found, err := lookupSeed(t.Context(), at, netip.AddrPort{})
		assert.WantError(t, at, err, nil)
		assert.Equal(t, at, found, []netip.AddrPort{netip.MustParseAddrPort(want)})
	}
}

func TestNodeBindsAndAdvertisesByInterfaceOrSubnet(t *testing.T) {
	names(t, nil)
	all, _ := net.Interfaces()
	i := slices.IndexFunc(all, func(i net.Interface) bool { return i.Flags&net.FlagLoopback != 0 })
	if i < 0 {
		t.Skip("there is no loopback interface")
	}
	for _, cfg := range []Config{{Bind: "127.0.0.1/8:0"}, {Bind: ":0", Advertise: all[i].Name}} {
		n, err := Start(t.Context(), cfg)
		assert.Must(t, err)
		assert.Equal(t, "address", addrOf(n.Self().ID).Addr().String(), "127.0.0.1")
		assert.Must(t, n.Close())
	}
}

func TestJoinLogsABadSeedAndUsesTheOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		start(t, network, addr(0))
		var book *assert.LogBook
		n := start(t, network, addr(1), func(c *Config) { book = assert.LogOf(&c.Log, slog.LevelWarn) })
		assert.WantError(t, "only bad seeds", n.Join(t.Context(), "to be decided"), ErrNoSeed)
		assert.Must(t, n.Join(t.Context(), "to be decided", " DNS+10.0.0.1\r"))
		synctest.Wait()
		book.Want(t, "to be decided")
	})
}

func TestSeedsAreLimitedAndMayHaveAnImpossibleName(t *testing.T) {
	all, err := sourcesOf(slices.Repeat([]string{"10.0.0.256:1"}, 2*seedset.MaxSeeds), nil, false)
	assert.Must(t, err)
	assert.Equal(t, "sources", len(all), seedset.MaxSeeds)
}
