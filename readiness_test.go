package selkie

import (
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/transport/mem"
)

func isReady(n *Node) bool { return n.Ready() == nil }

func TestMemberThatJoinsAWaitingOneWaitsWithIt(t *testing.T) {
	onLAN(t, 1, func(t *testing.T, network *mem.Network, nodes []*Node) {
		set(t, nodes[0].Map("m"), "k", "v")
		cutWhere(network, func(_, to netip.AddrPort) bool { return to.String() == addr(0) })
		time.AfterFunc(5*time.Second, func() { cutWhere(network, nil) })
		chain := []*Node{start(t, network, addr(1), seeds(addr(0))), start(t, network, addr(2), seeds(addr(1)))}
		timeUntil(chain, 0, func(n *Node) bool {
			if isReady(n) && !hasEntries(1)(n) {
				t.Fatalf("%v is ready without the maps", n.Self())
			}
			return isReady(n)
		})
		must(t, chain[1].Ready())
	})
}

func TestJoinersWaitForASeedThatCrashesDuringTheCopy(t *testing.T) {
	onLAN(t, 1, func(t *testing.T, network *mem.Network, nodes []*Node) {
		fill(t, nodes[0].Map("m"), 50, 10_000)
		time.Sleep(5 * time.Second)
		joiners := []*Node{start(t, network, addr(1), seeds(addr(0))), start(t, network, addr(2), seeds(addr(0)))}
		time.Sleep(time.Second)
		must(t, nodes[0].Close())
		time.Sleep(time.Minute)
		equal(t, "ready", []bool{isReady(joiners[0]), isReady(joiners[1])}, []bool{false, false})
		start(t, network, addr(0), seeds(addr(1))) // it has lost its maps, so nobody has more
		settle(joiners, isReady)
		must(t, joiners[0].Ready())
	}, upload(100<<10))
}

func TestSurvivorIsReadyIfNoLostMemberHadMore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network, silent := mem.NewNetwork(), seeds(addr(0), addr(1), addr(2))
		network.Latency = time.Millisecond
		cutWhere(network, func(_, to netip.AddrPort) bool { return to.String() == addr(2) })
		first := start(t, network, addr(0), silent)
		time.Sleep(time.Second)
		second := start(t, network, addr(1), silent)
		time.Sleep(3 * time.Second)
		must(t, first.Close())
		settle([]*Node{second}, isReady)
		must(t, second.Ready())
	})
}
