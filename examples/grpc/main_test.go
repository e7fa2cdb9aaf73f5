package main

import (
	"context"
	"net"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/transport/mem"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func address(host byte, port uint16) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, host}), port)
}

// A port of a network in memory is a net.Listener.
type port struct{ *mem.Conn }

func (p port) Addr() net.Addr { return net.TCPAddrFromAddrPort(p.LocalAddr()) }

func open(t *testing.T, network *mem.Network, at netip.AddrPort) port {
	t.Helper()
	conn, err := network.Listen(at)
	must(t, err)
	return port{conn}
}

func join(t *testing.T, network *mem.Network, host byte) *selkie.Node {
	t.Helper()
	node, err := selkie.Start(t.Context(), selkie.Config{Transport: open(t, network, address(host, 7946)).Conn, Seeds: []string{"10.0.0.1"}})
	must(t, err)
	t.Cleanup(func() { must(t, node.Close()) })
	return node
}

func TestServersAreReplacedWithoutAFailedCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		network.Latency = time.Millisecond
		caller := open(t, network, address(1, 1))
		conn, err := dial(t.Context(), join(t, network, 1), grpc.WithContextDialer(func(ctx context.Context, to string) (net.Conn, error) {
			return caller.Dial(ctx, netip.MustParseAddrPort(to))
		}))
		must(t, err)
		defer func() { must(t, conn.Close()) }()

		const servers = 6
		ended, stops := make(chan error, servers), map[byte]func(){}
		start := func(host byte) {
			ctx, stop := context.WithCancel(t.Context())
			node, listener := join(t, network, host), open(t, network, address(host, 50051))
			go func() { ended <- serve(ctx, node, listener, listener.LocalAddr()) }()
			stops[host] = stop
		}
		// answering calls for a time, and returns who has answered.
		answering := func(d time.Duration) map[string]bool {
			all := map[string]bool{}
			for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
				from, err := call(t.Context(), conn)
				must(t, err)
				all[from.String()] = true
			}
			return all
		}
		for host := range byte(3) {
			start(2 + host)
		}
		time.Sleep(2 * time.Second)
		for host := range byte(3) {
			start(5 + host)
			stops[2+host]()
			answering(time.Second)
			if all := answering(4 * time.Second); len(all) != 3 || all[address(2+host, 50051).String()] {
				t.Errorf("after server %d has drained, %v answer", host, all)
			}
		}
		for _, stop := range stops {
			stop()
		}
		for range servers {
			must(t, <-ended)
		}
	})
}

func TestSilentServerIsLeftOutBeforeItsVerdict(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		caller, silent := join(t, network, 1), address(5, 7946)
		for host := range byte(4) {
			must(t, join(t, network, 2+host).Offer(selkie.Service{Name: service, Addr: address(2+host, 50051)}))
		}
		time.Sleep(10 * time.Second)
		isCut := func(from, to netip.AddrPort) bool { return from == silent || to == silent }
		network.Change(func(n *mem.Network) { n.Lost, n.CutStream = isCut, isCut })
		for len(withoutAccused(caller.Endpoints(service))) == 4 {
			time.Sleep(10 * time.Millisecond)
		}
		all := caller.Endpoints(service)
		if len(all) != 4 || len(withoutAccused(all)) != 3 || len(withoutAccused(all[3:])) != 1 {
			t.Errorf("of %v, these are kept: %v", all, withoutAccused(all))
		}
	})
}
