package nodes

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/mem"
)

var crowdSize = flag.Int("members", 100, "size of the cluster in TestLargeCluster")

func named(name string) func(*selkie.Config) {
	return func(c *selkie.Config) {
		c.Name, c.Tags = name, map[string]string{"role": "cache", "zone": "eu-west-1a"}
	}
}

// timeUntil returns how long it takes until something holds for all nodes but a few, at most a
// minute.
func timeUntil(nodes []*selkie.Node, few int, holds func(*selkie.Node) bool) time.Duration {
	began := time.Now()
	for rest := slices.Clone(nodes); time.Since(began) < time.Minute; time.Sleep(5 * time.Millisecond) {
		if rest = slices.DeleteFunc(rest, holds); len(rest) <= few {
			break
		}
	}
	return time.Since(began)
}

func numNamed(n *selkie.Node) (count int) {
	for m := range n.Members() {
		if m.Name() != "" {
			count++
		}
	}
	return count
}

// The times are those of a simulated LAN. With -v it prints them.
func TestLargeCluster(t *testing.T) {
	t.Parallel()
	long.Only(t)
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		network.Latency = time.Millisecond / 2
		nodes := make([]*selkie.Node, *crowdSize)
		for i := range nodes {
			nodes[i] = nodetest.Start(t, network, parttest.Addr(i), nodetest.Seeds(parttest.Addr(0)), named(fmt.Sprint("cache-", i)))
		}
		within := func(what string, took, most time.Duration) {
			t.Helper()
			if t.Logf("%s: %v", what, took); took > most {
				t.Errorf("%s: at most %v are allowed", what, most)
			}
		}
		within("all have all names", timeUntil(nodes, 0, func(n *selkie.Node) bool { return numNamed(n) == len(nodes) }), 15*time.Second)
		time.Sleep(20 * time.Second)

		newcomer := nodetest.Start(t, network, parttest.Addr(len(nodes)), nodetest.Seeds(parttest.Addr(1)), named("newcomer"))
		hasName := func(n *selkie.Node) bool { m, _ := n.Member(newcomer.Self().Addr()); return m.Name() != "" }
		within("99 % have the name of a newcomer", timeUntil(nodes, len(nodes)/100, hasName), 300*time.Millisecond)
		within("the rest, after that", timeUntil(nodes, 0, hasName), 5*time.Second)
		time.Sleep(5 * time.Second)
		asked := newcomer.Stats().Protocol.Received[swim.MessageState]
		if t.Logf("datagrams to the newcomer for names: %d", asked); asked > 50 {
			t.Error("at most 50 are allowed")
		}

		change := func(key string) time.Duration {
			if err := nodes[2].Map("m").Set(key, []byte("v")); err != nil {
				t.Fatal(err)
			}
			return timeUntil(nodes, len(nodes)/100, func(n *selkie.Node) bool { _, ok := n.Map("m").Get(key); return ok })
		}
		within("99 % have a changed entry", change("first"), 300*time.Millisecond)
		time.Sleep(5 * time.Second)
		network.Change(func(n *mem.Network) { n.Lost = func(_, _ netip.AddrPort) bool { return rand.IntN(4) == 0 } })
		within("the same at 25 % loss", change("second"), time.Second)
		network.Change(func(n *mem.Network) { n.Lost = nil })
		time.Sleep(5 * time.Second)

		entries := 10 * len(nodes)
		for i := range entries {
			if err := nodes[3].Map("m").Set(fmt.Sprint(i), make([]byte, 100)); err != nil {
				t.Fatal(err)
			}
		}
		late, began := nodetest.Start(t, network, parttest.Addr(len(nodes)+1)), time.Now()
		if err := late.Join(t.Context(), parttest.Addr(3)); err != nil {
			t.Fatal(err)
		}
		within("Join", time.Since(began), 300*time.Millisecond)
		got := 0
		for range late.Map("m").All() {
			got++
		}
		if numNamed(late) != len(nodes)+1 || got != entries+2 {
			t.Errorf("Join returned with %d names and %d entries", numNamed(late), got)
		}
	})
}

// A member is up or restarted, and its first message is delivered, when its name is known: also if
// its tags need a stream, and if there are no streams.
func TestMembersArriveWithTheirNames(t *testing.T) {
	t.Parallel()
	for name, configure := range map[string]func(*selkie.Config){
		"small":      func(*selkie.Config) {},
		"large":      func(c *selkie.Config) { c.Tags["large"] = strings.Repeat("x", 5000) },
		"no streams": func(c *selkie.Config) { c.Transport = struct{ selkie.Transport }{c.Transport} },
	} {
		t.Run(name, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { arriveWithNames(t, configure) }) })
	}
}

func arriveWithNames(t *testing.T, configure func(*selkie.Config)) {
	network := mem.NewNetwork()
	network.Latency = time.Millisecond
	var arrived, greeted atomic.Int32
	begin := func(i int) *selkie.Node {
		n := nodetest.Start(t, network, parttest.Addr(i), named(fmt.Sprint("member ", i)), configure)
		go func() {
			for e := range n.Watch(t.Context()) {
				if (e.Kind == selkie.EventUp || e.Kind == selkie.EventRestarted) && e.Member.Name() != "" {
					arrived.Add(1)
				}
			}
		}()
		synctest.Wait()
		return nodetest.Receive(n, func(m selkie.Message) {
			if from, _ := n.Member(m.From.Addr().AddrPort()); from.ID == m.From && from.Name() != "" {
				greeted.Add(1)
			}
		})
	}
	last := begin(0)
	for _, i := range []int{1, 2, 3, 3} {
		if last.Self().Addr().String() == parttest.Addr(i) {
			last.Close()
		}
		last = begin(i)
		if err := last.Join(t.Context(), parttest.Addr(0)); err != nil {
			t.Fatal(err)
		}
		for m := range last.Members() {
			if err := last.Send(t.Context(), m.ID, nil); err != nil {
				t.Error(err)
			}
		}
		time.Sleep(3 * time.Second)
	}
	if arrived.Load() != 2*(1+2+3+3) || greeted.Load() != 2+3+4+4 {
		t.Errorf("%d events and %d messages came with a name", arrived.Load(), greeted.Load())
	}
}

func TestNamesSurviveARestart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network, dir := mem.NewNetwork(), t.TempDir()
		keep := func(c *selkie.Config) { c.DataDir = dir }
		a, b := nodetest.Start(t, network, parttest.Addr(0), keep), nodetest.Start(t, network, parttest.Addr(1), nodetest.Seeds(parttest.Addr(0)), named("b"))
		time.Sleep(5 * time.Second)
		a.Close()
		b.Close()
		if _, ok := nodetest.Start(t, network, parttest.Addr(0), keep).MemberNamed("b"); !ok {
			t.Error("the name is not known")
		}
	})
}

func TestJoinBringsTheEntriesOfAnotherCluster(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		network.Latency = time.Millisecond
		a, _ := nodetest.Pair(t, network)
		if err := nodetest.Start(t, network, parttest.Addr(2)).Map("m").Set("k", nil); err != nil {
			t.Fatal(err)
		}
		for _, call := range []string{"first", "second"} {
			began := time.Now()
			err := a.Join(t.Context(), parttest.Addr(2))
			if _, ok := a.Map("m").Get("k"); err != nil || !ok || time.Since(began) > time.Second {
				t.Errorf("the %s call took %v, the entry is there: %v, %v", call, time.Since(began), ok, err)
			}
		}
	})
}
