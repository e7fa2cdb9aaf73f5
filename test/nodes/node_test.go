package nodes

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/mem"
)

// The tests of this file run whole clusters over a network in memory and in
// fake time.

func TestNodesFindEachOther(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var network = mem.NewNetwork()
		a := nodetest.Start(t, network, parttest.Addr(0))
		b := nodetest.Start(t, network, parttest.Addr(1))
		c := nodetest.Start(t, network, parttest.Addr(2))
		if err := b.Join(t.Context(), parttest.Addr(0)); err != nil {
			t.Fatal(err)
		}
		if err := c.Join(t.Context(), parttest.Addr(1)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		for _, n := range []*selkie.Node{a, b, c} {
			nodetest.WantStates(t, n, selkie.Alive, 3)
			self, _ := n.Member(n.Self().Addr())
			if !self.Self || self != n.Self() {
				t.Errorf("own record %+v, Self %+v", self, n.Self())
			}
		}
		if members := slices.Collect(a.Members()); !slices.IsSortedFunc(members, byAddr) {
			t.Errorf("members are not sorted by address: %v", members)
		}
	})
}

func TestFiftyNodesConverge(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodetest.Cluster(t, mem.NewNetwork(), 50)
	})
}

func TestCrashIsReportedWithItsCause(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes := nodetest.Cluster(t, mem.NewNetwork(), 5)
		r := nodetest.Record(t, nodes[0])
		before := time.Now()
		nodes[4].Close()
		time.Sleep(15 * time.Second)
		for _, n := range nodes[:4] {
			nodetest.WantState(t, n, parttest.Addr(4), selkie.Down)
			nodetest.WantStates(t, n, selkie.Alive, 4)
		}
		var down []selkie.Event
		for _, e := range r.About(parttest.Addr(4)) {
			if e.Kind == selkie.EventDown {
				down = append(down, e)
			}
		}
		if len(down) != 1 {
			t.Fatalf("%d reports of the crash, want 1", len(down))
		}
		cause := down[0].Member.Cause
		if cause.State != selkie.Down || cause.Accuser == (selkie.ID{}) || cause.LastHeard.After(before) || cause.LastHeard.Before(before.Add(-10*time.Second)) {
			t.Errorf("cause %+v of a crash at %v", *cause, before)
		}
		if got := nodetest.WantState(t, nodes[0], parttest.Addr(4), selkie.Down).Since; got != down[0].Time {
			t.Errorf("down since %v, reported at %v", got, down[0].Time)
		}
	})
}

func TestMemberThatLeavesIsNotDown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes := nodetest.Cluster(t, mem.NewNetwork(), 3)
		r := nodetest.Record(t, nodes[0])
		if err := nodes[2].Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		if err := nodes[2].Leave(t.Context()); err != nil {
			t.Errorf("leaving again: %v", err)
		}
		nodes[2].Close()
		time.Sleep(time.Minute)
		for _, n := range nodes[:2] {
			nodetest.WantState(t, n, parttest.Addr(2), selkie.Left)
		}
		if got := r.Kinds(parttest.Addr(2)); got != "left" {
			t.Errorf("events: %q, want one goodbye", got)
		}
	})
}

func TestLeavingAloneIsQuick(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := nodetest.Start(t, mem.NewNetwork(), parttest.Addr(0))
		before := time.Now()
		if err := n.Leave(t.Context()); err != nil {
			t.Error(err)
		}
		if took := time.Since(before); took > time.Second {
			t.Errorf("took %v with nobody to tell", took)
		}
	})
}

func TestNodeCanJoinAfterLeaving(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes := nodetest.Cluster(t, mem.NewNetwork(), 3)
		before := nodes[2].Self().ID
		if err := nodes[2].Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		if err := nodes[2].Join(t.Context(), parttest.Addr(0)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		for _, n := range nodes {
			if m := nodetest.WantState(t, n, parttest.Addr(2), selkie.Alive); !m.ID.Supersedes(before) {
				t.Errorf("came back as %v, was %v", m.ID, before)
			}
			nodetest.WantStates(t, n, selkie.Alive, 3)
		}
	})
}

func TestRestartAtTheSameAddressIsANewGeneration(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		nodes := nodetest.Cluster(t, network, 3)
		before := nodes[2].Self().ID
		r := nodetest.Record(t, nodes[0])
		nodes[2].Close()
		again := nodetest.Start(t, network, parttest.Addr(2), nodetest.Seeds(parttest.Addr(0)))
		time.Sleep(10 * time.Second)
		for _, n := range []*selkie.Node{nodes[0], nodes[1], again} {
			if m := nodetest.WantState(t, n, parttest.Addr(2), selkie.Alive); !m.ID.Supersedes(before) {
				t.Errorf("%v still knows %v", n.Self(), m.ID)
			}
			nodetest.WantStates(t, n, selkie.Alive, 3)
		}
		if got := r.Kinds(parttest.Addr(2)); got != "restarted" {
			t.Errorf("events: %q, want one renaming", got)
		}
	})
}

func TestRestartAfterDownIsANewGeneration(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		nodes := nodetest.Cluster(t, network, 3)
		r := nodetest.Record(t, nodes[0])
		nodes[2].Close()
		time.Sleep(30 * time.Second)
		nodetest.Start(t, network, parttest.Addr(2), nodetest.Seeds(parttest.Addr(0)))
		time.Sleep(10 * time.Second)
		nodetest.WantState(t, nodes[1], parttest.Addr(2), selkie.Alive)
		if got := r.Kinds(parttest.Addr(2)); got != "down up" {
			t.Errorf("events: %q", got)
		}
	})
}

func TestSeedsAreContactedForAsLongAsItTakes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		a := nodetest.Start(t, network, parttest.Addr(0), nodetest.Seeds(parttest.Addr(0), parttest.Addr(1)))
		time.Sleep(time.Hour)
		b := nodetest.Start(t, network, parttest.Addr(1))
		time.Sleep(2 * time.Minute)
		nodetest.WantStates(t, a, selkie.Alive, 2)
		nodetest.WantStates(t, b, selkie.Alive, 2)
	})
}

func TestSeedsAreContactedAtOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		nodetest.Start(t, network, parttest.Addr(0))
		n := nodetest.Start(t, network, parttest.Addr(1), nodetest.Seeds(parttest.Addr(7), parttest.Addr(0)), func(c *selkie.Config) { c.Protocol = swim.WAN(1) })
		synctest.Wait()
		nodetest.WantStates(t, n, selkie.Alive, 2)
	})
}

func TestJoinReturnsWithTheFirstAnswer(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		nodetest.Start(t, network, parttest.Addr(0))
		n := nodetest.Start(t, network, parttest.Addr(1))
		before := time.Now()
		if err := n.Join(t.Context(), parttest.Addr(7), parttest.Addr(0), parttest.Addr(8)); err != nil {
			t.Fatal(err)
		}
		if took := time.Since(before); took > time.Second {
			t.Errorf("took %v although one answered at once", took)
		}
	})
}

func TestJoinWithoutAnAnswerSaysSo(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		n := nodetest.Start(t, network, parttest.Addr(0))
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		err := n.Join(ctx, parttest.Addr(1))
		if !errors.Is(err, selkie.ErrNoSeed) || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v", err)
		}
		late := nodetest.Start(t, network, parttest.Addr(1))
		time.Sleep(2 * time.Minute)
		nodetest.WantStates(t, late, selkie.Alive, 2)
	})
}

func TestJoinWithNobodyToAskFailsAtOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := nodetest.Start(t, mem.NewNetwork(), parttest.Addr(0))
		for _, asked := range [][]string{nil, {parttest.Addr(0)}, {"10.0.0.1"}, {"10.0.0.1:port"}, {"224.0.0.1:7946"}} {
			if err := n.Join(t.Context(), asked...); !errors.Is(err, selkie.ErrNoSeed) {
				t.Errorf("%q: got %v", asked, err)
			}
		}
	})
}

func TestBlockedWatcherDelaysNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		n := nodetest.Start(t, network, parttest.Addr(0), func(c *selkie.Config) { c.EventBuffer = 4 })
		unblock, seen := make(chan struct{}), make(chan selkie.Event, 100)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go func() {
			for e := range n.Watch(ctx) {
				seen <- e
				<-unblock
			}
		}()
		synctest.Wait()
		if first := <-seen; first.Kind != selkie.EventSnapshot || len(first.Members) != 1 {
			t.Errorf("first %v with %d members", first.Kind, len(first.Members))
		}
		for i := 1; i < 20; i++ {
			nodetest.Start(t, network, parttest.Addr(i), nodetest.Seeds(parttest.Addr(0)))
		}
		time.Sleep(10 * time.Second)
		nodetest.WantStates(t, n, selkie.Alive, 20)
		close(unblock)
		synctest.Wait()
		if second := <-seen; second.Kind != selkie.EventSnapshot || len(second.Members) != 20 {
			t.Errorf("after falling behind: %v with %d members", second.Kind, len(second.Members))
		}
		if n.Stats().EventsLost != 1 {
			t.Errorf("fell behind %d times, want 1", n.Stats().EventsLost)
		}
	})
}

func TestForgottenMembersDisappear(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		var nodes []*selkie.Node
		for i := range 4 {
			nodes = append(nodes, nodetest.Start(t, network, parttest.Addr(i), nodetest.Seeds(parttest.Addr(0)), func(c *selkie.Config) {
				c.Protocol.ForgetAfter = time.Minute
			}))
		}
		time.Sleep(5 * time.Second)
		nodes[3].Close()
		time.Sleep(30 * time.Second)
		nodetest.WantState(t, nodes[0], parttest.Addr(3), selkie.Down)
		time.Sleep(2 * time.Minute)
		for _, n := range nodes[:3] {
			if m, ok := n.Member(netip.MustParseAddrPort(parttest.Addr(3))); ok {
				t.Errorf("%v still knows %v", n.Self(), m)
			}
		}
	})
}

func TestWatchEndsWithItsContextAndWithTheNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := nodetest.Start(t, mem.NewNetwork(), parttest.Addr(0))
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan string, 2)
		go func() {
			for range n.Watch(ctx) {
			}
			ended <- "context"
		}()
		go func() {
			for range n.Watch(t.Context()) {
			}
			ended <- "node"
		}()
		synctest.Wait()
		cancel()
		if got := <-ended; got != "context" {
			t.Error("the wrong one ended")
		}
		n.Close()
		<-ended
	})
}

func TestBroadcastReachesEverybodyOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const size = 10
		network := mem.NewNetwork()
		got := make(chan string, 100)
		var nodes []*selkie.Node
		for i := range size {
			n := nodetest.Start(t, network, parttest.Addr(i), nodetest.Seeds(parttest.Addr(0)))
			nodes = append(nodes, nodetest.Receive(n, func(m selkie.Message) { got <- fmt.Sprintf("%v %s", m.From.Addr(), m.Payload) }))
		}
		time.Sleep(5 * time.Second)
		if err := nodes[3].Broadcast([]byte("green")); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		if len(got) != size-1 {
			t.Errorf("delivered %d times, want %d", len(got), size-1)
		}
		for range len(got) {
			if g, want := <-got, parttest.Addr(3)+" green"; g != want {
				t.Errorf("delivered %q, want %q", g, want)
			}
		}
	})
}

func TestBroadcastThatDoesNotFitIsRefused(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := nodetest.Start(t, mem.NewNetwork(), parttest.Addr(0))
		if err := n.Broadcast(make([]byte, 1400)); !errors.Is(err, swim.ErrTooBig) {
			t.Errorf("payload: %v", err)
		}
	})
}

func TestClosedNodeSaysSo(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes := nodetest.Cluster(t, mem.NewNetwork(), 2)
		n := nodes[1]
		sent := n.Stats().PacketsSent
		n.Close()
		for name, err := range map[string]error{
			"Join":      n.Join(t.Context(), parttest.Addr(0)),
			"Leave":     n.Leave(t.Context()),
			"Broadcast": n.Broadcast(nil),
		} {
			if !errors.Is(err, selkie.ErrClosed) {
				t.Errorf("%s: %v", name, err)
			}
		}
		nodetest.WantStates(t, n, selkie.Alive, 2)
		if got := n.Stats().PacketsSent; got < sent || sent == 0 {
			t.Errorf("%d packets sent at the end, %d before", got, sent)
		}
	})
}

func TestBadConfigurationIsNamed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		for _, bad := range []struct {
			field  string
			change func(*selkie.Config)
		}{
			{"EventBuffer", func(c *selkie.Config) { c.EventBuffer = -1 }},
			{"Seeds", func(c *selkie.Config) { c.Seeds = []string{"no host"} }},
			{"Seeds", func(c *selkie.Config) { c.Seeds = []string{"10.0.0.1:0"} }},
			{"Seeds", func(c *selkie.Config) { c.Seeds = []string{":7946"} }},
			{"Advertise", func(c *selkie.Config) { c.Advertise = "10.0.0.1:no-such-service" }},
			{"Period", func(c *selkie.Config) { c.Protocol.Period = 1 }},
			{"ForgetAfter", func(c *selkie.Config) { c.Protocol.ForgetAfter = swim.Off }},
			{"Wire", func(c *selkie.Config) { c.Wire = selkie.WireFocaPostcard + 1 }},
		} {
			conn, err := network.Listen(netip.MustParseAddrPort(parttest.Addr(0)))
			if err != nil {
				t.Fatal(err)
			}
			cfg := selkie.Config{Transport: conn}
			bad.change(&cfg)
			if n, err := selkie.Start(t.Context(), cfg); err == nil || !strings.Contains(err.Error(), bad.field) {
				t.Errorf("%s: %v, %v", bad.field, n, err)
			}
			if err := conn.WriteTo(nil, conn.LocalAddr()); !errors.Is(err, net.ErrClosed) {
				t.Errorf("%s: the transport was left open: %v", bad.field, err)
				conn.Close()
			}
		}
	})
}

func TestAdvertiseNamesWhereOthersReachUs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for advertise, want := range map[string]string{"": parttest.Addr(0), "10.9.9.9": "10.9.9.9:7946", "10.9.9.9:1": "10.9.9.9:1"} {
			n := nodetest.Start(t, mem.NewNetwork(), parttest.Addr(0), func(c *selkie.Config) { c.Advertise = advertise })
			if got := n.Self().Addr().String(); got != want {
				t.Errorf("%q: %s, want %s", advertise, got, want)
			}
		}
	})
}
