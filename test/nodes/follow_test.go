package nodes

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/testhook"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/mem"
)

// A follower has the members that the events of a node add up to.
type follower struct {
	node                 *selkie.Node
	mu                   sync.Mutex
	members              map[netip.AddrPort]selkie.Member
	snapshots, forgotten atomic.Int32
}

// follow follows the events of a node until that is closed. Each event takes some time.
func follow(n *selkie.Node, pause time.Duration) *follower {
	f := &follower{node: n}
	go func() {
		for e := range n.Watch(context.Background()) {
			f.add(e)
			time.Sleep(pause)
		}
	}()
	return f
}

func (f *follower) add(e selkie.Event) {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch e.Kind {
	case selkie.EventSnapshot:
		f.snapshots.Add(1)
		f.members = make(map[netip.AddrPort]selkie.Member)
		for _, m := range e.Members {
			f.members[m.Addr()] = m
		}
	case selkie.EventForgotten:
		f.forgotten.Add(1)
		delete(f.members, e.Member.Addr())
	default:
		f.members[e.Member.Addr()] = e.Member
	}
}

// check compares the sum of the events with the members of the node.
func (f *follower) check(t *testing.T) {
	t.Helper()
	if err := nodetest.Part[*loop.Loop](f.node).DoErr(nodetest.Part[func() error](f.node)); err != nil {
		t.Error(err)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	want := make(map[netip.AddrPort]selkie.Member)
	for m := range f.node.Members() {
		want[m.Addr()] = m
	}
	if !maps.Equal(f.members, want) {
		t.Errorf("at %v the events add up to\n%v, and the members are\n%v", time.Now(),
			slices.SortedFunc(maps.Values(f.members), byAddr), slices.SortedFunc(maps.Values(want), byAddr))
	}
}

// Members come, change, crash and leave on a network that loses packets. A quick watcher and a slow one
// follow the events of one of them.
func TestEventsAddUpToTheMembers(t *testing.T) {
	t.Parallel()
	long.Only(t)
	synctest.Test(t, followChurn)
}

func followChurn(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 1))
	network := mem.NewNetwork()
	network.Latency = time.Millisecond
	var sent atomic.Uint64
	network.Lost = func(_, _ netip.AddrPort) bool { return sent.Add(1)%5 == 0 }
	begin := func(i int) *selkie.Node {
		conn, err := network.Listen(netip.MustParseAddrPort(parttest.Addr(i)))
		if err != nil {
			t.Fatal(err)
		}
		n, err := nodetest.StartWith(t, testhook.Hooks{}, selkie.Config{
			Transport: conn, Seeds: []string{parttest.Addr(0)}, Tags: map[string]string{"number": fmt.Sprint(i)},
			EventBuffer: 4, Protocol: swim.Config{ForgetAfter: 5 * time.Minute},
		})
		if err != nil {
			t.Fatal(err)
		}
		return n
	}
	followed := begin(0)
	defer followed.Close()
	quick, slow := follow(followed, 0), follow(followed, 10*time.Second)
	nodes := make(map[int]*selkie.Node)
	defer func() {
		for _, n := range nodes {
			n.Close()
		}
	}()
	for range 150 {
		i := 1 + rnd.IntN(12)
		switch n := nodes[i]; {
		case n == nil && rnd.IntN(3) > 0:
			nodes[i] = begin(i)
		case n == nil:
			if err := followed.SetTag("step", fmt.Sprint(rnd.IntN(3))); err != nil {
				t.Error(err)
			}
		case rnd.IntN(3) == 0:
			if err := n.SetTag("number", fmt.Sprint(rnd.IntN(3))); err != nil {
				t.Error(err)
			}
		default:
			if rnd.IntN(2) == 0 {
				_ = n.Leave(t.Context())
			}
			n.Close()
			delete(nodes, i)
		}
		synctest.Sleep(time.Duration(rnd.Int64N(int64(20 * time.Second))))
		quick.check(t)
	}
	if falls, forgotten := slow.snapshots.Load()-1, quick.forgotten.Load(); falls == 0 || forgotten == 0 {
		t.Errorf("the slow watcher fell behind %d times, %d members were forgotten: nothing is proven", falls, forgotten)
	}
	synctest.Sleep(10 * time.Minute)
	slow.check(t)
}

func TestOurOwnTagsReachOurWatchers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := nodetest.Start(t, mem.NewNetwork(), parttest.Addr(0), func(c *selkie.Config) { c.Tags = map[string]string{"zone": "north", "state": "loading"} })
		r := nodetest.Record(t, n)
		if err := n.SetTag("state", "ready"); err != nil {
			t.Fatal(err)
		}
		about := r.About(parttest.Addr(0))
		if len(about) != 1 || about[0].Kind != selkie.EventUpdated {
			t.Fatalf("got %v", about)
		}
		want := map[string]string{"zone": "north", "state": "ready"}
		if got := maps.Collect(about[0].Member.Tags()); !maps.Equal(got, want) {
			t.Errorf("the tags are %v, want %v", got, want)
		}
	})
}

func byAddr(a, b selkie.Member) int { return a.ID.Addr().Compare(b.ID.Addr()) }
