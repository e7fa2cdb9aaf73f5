package tests

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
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

func TestCloseIsACrashAndLeaveIsNot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		cfg := selkie.Config{Seeds: []string{"10.0.0.1"}}
		a, b, c := start(t, network, 1, cfg), start(t, network, 2, cfg), start(t, network, 3, cfg)
		time.Sleep(10 * time.Second)

		b.Close()
		time.Sleep(10 * time.Second)
		if err := c.Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		for node, want := range map[*selkie.Node]string{b: "down", c: "left"} {
			if m, _ := a.Member(node.Self().Addr()); m.State.String() != want {
				t.Errorf("%v, want %s", m, want)
			}
		}
	})
}

func TestZoneOfAMember(t *testing.T) {
	var member selkie.Member
	text := `{"name":"web-1","addr":"10.0.0.1:7946","state":"alive","tags":{"zone":"a"}}`
	if err := json.Unmarshal([]byte(text), &member); err != nil {
		t.Fatal(err)
	}
	if zone, _ := member.Tag("zone"); zone != "a" || member.Name() != "web-1" {
		t.Errorf("%v is in the zone %q", member, zone)
	}
}
