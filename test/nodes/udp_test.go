package nodes

import (
	"net"
	"sync"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/swim"
)

// The tests of this file use real sockets and real time.

func TestNodesOverUDPFindEachOtherAndLeave(t *testing.T) {
	t.Parallel()
	// Nobody is probed, and so missed, while the test runs, however slow that is.
	cfg := selkie.Config{Protocol: swim.Config{Period: time.Hour}}
	var nodes [2]*selkie.Node
	for i := range nodes {
		n, err := selkie.Start(t.Context(), cfg)
		if err != nil {
			t.Fatal(err)
		}
		defer n.Close()
		nodes[i] = n
	}
	a, b := nodes[0], nodes[1]
	if err := b.Join(t.Context(), a.Self().Addr().String()); err != nil {
		t.Fatal(err)
	}
	for e := range a.Watch(t.Context()) {
		switch e.Kind {
		case selkie.EventSnapshot:
			if err := b.Leave(t.Context()); err != nil {
				t.Error(err)
			}
		case selkie.EventLeft:
			if e.Member.Addr() != b.Self().Addr() {
				t.Errorf("%v left", e.Member)
			}
			return
		}
	}
}

func TestUnspecifiedAddressMustBeAdvertised(t *testing.T) {
	t.Parallel()
	cfg := selkie.Config{Bind: "0.0.0.0:0", Keys: []selkie.Key{selkie.NewKey()}}
	if n, err := selkie.Start(t.Context(), cfg); err == nil {
		t.Errorf("started as %v", n.Self())
	}
	cfg.Advertise = "127.0.0.1"
	n, err := selkie.Start(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	if self := n.Self().Addr(); self.Port() == 0 || self.Addr().String() != cfg.Advertise {
		t.Errorf("advertised as %v", self)
	}
}

// TestStrangersDoNotBlockMembers: more of them than there are places hold a stream open,
// from many addresses, while members behind one address send what only fits in one.
func TestStrangersDoNotBlockMembers(t *testing.T) {
	t.Parallel()
	arrived := make(chan struct{}, 100)
	cfg := selkie.Config{Protocol: swim.Config{Period: time.Hour}, Keys: []selkie.Key{selkie.NewKey()}}
	to, err := selkie.Start(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer to.Close()
	nodetest.Receive(to, func(selkie.Message) { arrived <- struct{}{} })
	at := to.Self().Addr().String()
	var members []*selkie.Node
	for range 12 {
		n, err := selkie.Start(t.Context(), cfg)
		if err != nil {
			t.Fatal(err)
		}
		defer n.Close()
		if err := n.Join(t.Context(), at); err != nil {
			t.Fatal(err)
		}
		members = append(members, n)
	}
	for i := range 300 {
		d := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 9, 0, byte(1+i%100))}}
		conn, err := d.Dial("tcp4", at)
		if err != nil {
			t.Skipf("this host has one loopback address only: %v", err)
		}
		defer conn.Close()
	}
	var all sync.WaitGroup
	for _, n := range members {
		all.Go(func() {
			if err := n.Send(t.Context(), to.Self().ID, make([]byte, 100_000)); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	if !t.Failed() {
		for range members {
			<-arrived
		}
	}
}
