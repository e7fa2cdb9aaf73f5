package tests

import (
	"fmt"
	"log/slog"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/mem"
)

// start starts a node at 10.0.0.host, and closes it when the test ends.
func start(t *testing.T, network *mem.Network, host int, cfg selkie.Config) *selkie.Node {
	t.Helper()
	conn, err := network.Listen(netip.MustParseAddrPort(fmt.Sprintf("10.0.0.%d:7946", host)))
	if err != nil {
		t.Fatal(err)
	}
	cfg.Transport = conn
	node, err := selkie.Start(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { node.Close() })
	return node
}

func TestNodeJoinsInTheFormatOfFoca(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network, ctx := mem.NewNetwork(), t.Context()
		seed := start(t, network, 5, selkie.Config{Wire: selkie.WireFoca})
		conn, err := network.Listen(netip.MustParseAddrPort("10.0.0.7:7946"))
		if err != nil {
			t.Fatal(err)
		}
		cfg := selkie.Config{Transport: conn}

		cfg.Bind = "10.0.0.7:7946"
		cfg.Seeds = []string{"10.0.0.5:7946"} // a member that runs foca
		cfg.Wire = selkie.WireFoca            // WireFocaPostcard for foca 2
		cfg.Insecure = true                   // foca's format has no keys
		cfg.Log = slog.Default()
		node, err := selkie.Start(ctx, cfg)
		if err != nil {
			t.Fatal(err)
		}
		defer node.Close()
		time.Sleep(5 * time.Second)
		if m, ok := seed.Member(node.Self().Addr()); !ok || m.State != swim.Alive {
			t.Errorf("the seed knows the node as %v", m)
		}
	})
}
