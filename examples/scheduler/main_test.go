package main

import (
	"context"
	"net/netip"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/leader"
	"github.com/selkie-go/selkie/transport/mem"
)

// names are the members. All of them vote, so a majority remains when two are cut off.
var names = []string{"a", "b", "c", "d", "e"}

// A cluster runs schedulers, in memory or as processes. A member keeps its directory when it
// restarts.
type cluster interface {
	start(member int, withSeeds bool)
	stop(member int)
	kill(member int)
	// cut separates members from the others. Without arguments it heals the network.
	cut(members ...int)
	// runs returns the jobs that have run, sorted by their time.
	runs() []jobRun
}

type jobRun struct {
	due    time.Time
	member int
	token  uint64
}

// A scenario happens to a cluster that has begun to run jobs.
type scenario struct {
	name   string
	play   func(cluster)
	faults int // how often the holder may be killed or cut off
	stops  int // how often it may be stopped
}

var scenarios = []scenario{
	{name: "cold start", play: func(cluster) {}},
	{name: "rolling restart", stops: len(names), play: func(c cluster) {
		for i := range names {
			c.stop(i)
			time.Sleep(time.Second)
			c.start(i, true)
			time.Sleep(3 * time.Second)
		}
	}},
	{name: "one cut off", faults: 1, play: func(c cluster) { cutOff(c, holder(c)) }},
	{name: "two cut off", faults: 1, play: func(c cluster) { cutOff(c, holder(c), (holder(c)+1)%len(names)) }},
	{name: "first member restarts without seeds", faults: 1, play: func(c cluster) {
		c.kill(0)
		time.Sleep(10 * time.Second)
		c.start(0, false)
	}},
}

func holder(c cluster) int {
	runs := c.runs()
	return runs[len(runs)-1].member
}

func cutOff(c cluster, members ...int) {
	c.cut(members...)
	time.Sleep(20 * time.Second)
	c.cut()
}

// A tally counts the jobs of a scenario.
type tally struct{ ran, twice, missed int }

// check plays a scenario. No job may run twice, and none may be missed except at the start and in a
// takeover.
func (s scenario) check(t testing.TB, c cluster) tally {
	for i := range names {
		c.start(i, i > 0)
	}
	time.Sleep(36 * time.Second) // a new group waits for 30 s after its first election
	if len(c.runs()) == 0 {
		t.Fatal("no job has run")
	}
	s.play(c)
	time.Sleep(10 * time.Second)

	runs := c.runs()
	if idle := time.Since(runs[len(runs)-1].due); idle > 2*time.Second {
		t.Errorf("no job has run for %v", idle)
	}
	sum, takeovers := tally{ran: len(runs)}, 0
	for i, r := range runs[1:] {
		before := runs[i]
		missed, allowed := int(r.due.Sub(before.due)/time.Second)-1, 0
		if r.token != before.token {
			takeovers++
			if allowed = 1; s.faults > 0 {
				allowed = 6 // a takeover may last 5.5 s
			}
		}
		if missed < 0 || missed > allowed || r.token < before.token {
			t.Errorf("%v follows %v", r, before)
		}
		sum.twice, sum.missed = sum.twice+max(0, -missed), sum.missed+max(0, missed)
	}
	if takeovers > s.faults+s.stops {
		t.Errorf("the lease has changed hands %d times", takeovers)
	}
	return sum
}

func TestNoJobRunsTwiceAndOnlyATakeoverMissesOne(t *testing.T) {
	for _, s := range long.Pick(scenarios[:1], scenarios) {
		t.Run(s.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				c := &memCluster{t: t, dir: t.TempDir(), network: mem.NewNetwork(), members: make(map[int]member)}
				c.network.Latency = time.Millisecond
				defer func() {
					for i := range c.members {
						c.kill(i)
					}
				}()
				t.Logf("%+v", s.check(t, c))
			})
		})
	}
}

// A memCluster runs in virtual time.
type memCluster struct {
	t       *testing.T
	dir     string
	network *mem.Network
	members map[int]member

	mu  sync.Mutex
	ran []jobRun
}

type member struct {
	node   *selkie.Node
	cancel context.CancelFunc
	result chan error
}

func address(member int) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 77, 0, byte(1 + member)}), 7946)
}

// seeds returns the addresses of the first two members, or none.
func seeds(wanted bool) []string {
	if !wanted {
		return nil
	}
	return []string{address(0).String(), address(1).String()}
}

func (c *memCluster) start(i int, withSeeds bool) {
	conn, err := c.network.Listen(address(i))
	if err != nil {
		c.t.Fatal(err)
	}
	node, err := selkie.Start(c.t.Context(), selkie.Config{Name: names[i], Transport: conn, Seeds: seeds(withSeeds)})
	if err != nil {
		c.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(c.t.Context())
	m := member{node, cancel, make(chan error, 1)}
	c.members[i] = m
	go func() {
		m.result <- run(ctx, node, leader.Config{Dir: filepath.Join(c.dir, names[i]), Voters: names}, func(_ context.Context, due time.Time, token uint64) {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.ran = append(c.ran, jobRun{due, i, token})
		})
	}()
}

func (c *memCluster) stop(i int) {
	m := c.members[i]
	delete(c.members, i)
	defer m.node.Close()
	m.cancel()
	if err := <-m.result; err != nil {
		c.t.Errorf("%s: %v", names[i], err)
	}
}

// kill closes the node first, so that the others hear of no release and no leave.
func (c *memCluster) kill(i int) {
	m := c.members[i]
	delete(c.members, i)
	m.node.Close()
	m.cancel()
	<-m.result
}

func (c *memCluster) cut(members ...int) {
	isCut := func(at netip.AddrPort) bool {
		return slices.ContainsFunc(members, func(i int) bool { return address(i).Addr() == at.Addr() })
	}
	crosses := func(from, to netip.AddrPort) bool { return isCut(from) != isCut(to) }
	c.network.Change(func(n *mem.Network) { n.Lost, n.CutStream = crosses, crosses })
}

func (c *memCluster) runs() []jobRun {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.ran)
}
