package nodes

import (
	"encoding/hex"
	"errors"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/foca"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/mem"
)

// likeFoca makes a node speak foca's wire.
func likeFoca(c *selkie.Config) { c.Wire = selkie.WireFoca }

// focaCluster returns nodes that know each other and speak foca's wire.
func focaCluster(t *testing.T, network *mem.Network, size int) []*selkie.Node {
	t.Helper()
	var nodes []*selkie.Node
	for i := range size {
		nodes = append(nodes, nodetest.Start(t, network, parttest.Addr(i), likeFoca, nodetest.Seeds(parttest.Addr(0))))
	}
	time.Sleep(5 * time.Second)
	for _, n := range nodes {
		nodetest.WantStates(t, n, selkie.Alive, size)
	}
	return nodes
}

func TestNodesOnFocasWireNoticeCrashesAndLeaves(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		nodes := focaCluster(t, network, 6)
		before := nodes[3].Self().ID
		if got := before.Generation(); got != uint64(time.Now().Unix())-5 {
			t.Errorf("generation %d at %v", got, time.Now())
		}
		nodes[5].Close()
		if err := nodes[4].Leave(t.Context()); err != nil {
			t.Error(err)
		}
		time.Sleep(30 * time.Second)
		for _, n := range nodes[:4] {
			nodetest.WantState(t, n, parttest.Addr(5), selkie.Down)
			if m, _ := n.Member(netip.MustParseAddrPort(parttest.Addr(4))); m.State != selkie.Left && m.State != selkie.Down {
				t.Errorf("%v holds the member that left for %v", n.Self(), m.State)
			}
			nodetest.WantStates(t, n, selkie.Alive, 4)
		}
		nodes[3].Close()
		again := nodetest.Start(t, network, parttest.Addr(3), likeFoca, nodetest.Seeds(parttest.Addr(0)))
		if err := nodes[4].Join(t.Context(), parttest.Addr(0)); err != nil {
			t.Error(err)
		}
		time.Sleep(30 * time.Second) // the member that left missed the crash, and may have to detect it itself
		for _, n := range []*selkie.Node{nodes[0], nodes[1], nodes[2], nodes[4], again} {
			nodetest.WantStates(t, n, selkie.Alive, 5)
			if m := nodetest.WantState(t, n, parttest.Addr(3), selkie.Alive); !m.ID.Supersedes(before) {
				t.Errorf("started again as %v, was %v", m.ID, before)
			}
		}
	})
}

// TestPartitionOnFocasWireHeals: on this wire down is final, and members that were cut off come
// back under a new identity.
func TestPartitionOnFocasWireHeals(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		nodes := focaCluster(t, network, 6)
		cut := func(from, to netip.AddrPort) bool {
			return (from.Addr().As4()[3] <= 3) != (to.Addr().As4()[3] <= 3)
		}
		network.Change(func(n *mem.Network) { n.Lost = cut })
		time.Sleep(time.Minute)
		for _, n := range nodes {
			nodetest.WantStates(t, n, selkie.Alive, 3)
		}
		network.Change(func(n *mem.Network) { n.Lost = nil })
		time.Sleep(3 * time.Minute)
		for _, n := range nodes {
			nodetest.WantStates(t, n, selkie.Alive, 6)
		}
	})
}

func TestBroadcastThatFoundNoRoomOnFocasWireMayBeTriedAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		got := make(chan string, 10)
		n := nodetest.Start(t, network, parttest.Addr(0), likeFoca, func(c *selkie.Config) { c.Protocol.MaxBroadcasts = 1 })
		nodetest.Receive(nodetest.Start(t, network, parttest.Addr(1), likeFoca, nodetest.Seeds(parttest.Addr(0))), func(m selkie.Message) { got <- string(m.Payload) })
		time.Sleep(5 * time.Second)
		if err := n.Broadcast([]byte("first")); err != nil {
			t.Fatal(err)
		}
		if err := n.Broadcast([]byte("second")); !errors.Is(err, swim.ErrFull) {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		if err := n.Broadcast([]byte("second")); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		if len(got) != 2 {
			t.Errorf("%d of 2 were delivered", len(got))
		}
		if err := n.Broadcast(nil); !errors.Is(err, swim.ErrEmpty) {
			t.Errorf("an empty payload: %v", err)
		}
	})
}

// TestNodeAnswersBytesThatFocaWrote: the announce of the test vectors is answered
// by a feed that names the members, though it is longer than the announce.
func TestNodeAnswersBytesThatFocaWrote(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		nodetest.Start(t, network, "10.1.2.3:65535", likeFoca)
		nodetest.Start(t, network, parttest.Addr(1), likeFoca, nodetest.Seeds("10.1.2.3:65535"))
		rust, err := network.Listen(netip.MustParseAddrPort("127.0.0.1:8001"))
		if err != nil {
			t.Fatal(err)
		}
		defer rust.Close()
		time.Sleep(5 * time.Second)
		announce, err := hex.DecodeString("007f000001fb411ffc00f1536500000a010203fbffff0706")
		if err != nil {
			t.Fatal(err)
		}
		if err := rust.WriteTo(announce, netip.MustParseAddrPort("10.1.2.3:65535")); err != nil {
			t.Fatal(err)
		}
		var feed swim.Packet[swim.ID]
		for b := make([]byte, 2000); feed.Header.Message != swim.MessageFeed; {
			n, from, err := rust.ReadFrom(b)
			if err != nil {
				t.Fatal(err)
			}
			if err := foca.Bincode().Parse(b[:n], &feed); err != nil {
				t.Fatalf("%x from %v: %v", b[:n], from, err)
			}
		}
		if len(feed.Updates) != 1 || feed.Updates[0].ID.Addr().String() != parttest.Addr(1) {
			t.Errorf("fed with %v", &feed)
		}
	})
}
