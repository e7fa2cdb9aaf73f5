package main

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/leader"
	"github.com/selkie-go/selkie/selkietest"
)

// names are the members. All of them vote, so a majority remains when two are cut off.
var names = []string{"m1", "m2", "m3", "m4", "m5"}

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

// check plays a scenario in a cluster that has just started. No job may run twice, and none may be
// missed except at the start and in a takeover.
func (s scenario) check(t testing.TB, c cluster) tally {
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
			c := new(memCluster)
			selkietest.Run(t, len(names), c.startScheduler, func(t *testing.T, kit *selkietest.Cluster[*scheduler]) {
				c.t, c.kit = t, kit
				t.Logf("%+v", s.check(t, c))
			})
		})
	}
}

// A memCluster runs in virtual time.
type memCluster struct {
	t            *testing.T
	kit          *selkietest.Cluster[*scheduler]
	withoutSeeds bool // This applies to the next start.

	mu  sync.Mutex
	ran []jobRun
}

// A scheduler is one process of the program.
type scheduler struct {
	cancel  context.CancelFunc
	running sync.WaitGroup
	err     error // This is what run has returned.
}

func (s *scheduler) Shutdown(context.Context) error {
	s.cancel()
	s.running.Wait()
	return s.err
}

func (c *memCluster) startScheduler(ctx context.Context, cfg selkie.Config) (*scheduler, error) {
	group := leader.Config{Dir: cfg.DataDir, Voters: names}
	cfg.DataDir = "" // As in main, the node remembers no members.
	if c.withoutSeeds {
		cfg.Seeds = nil
	}
	node, err := selkie.Start(ctx, cfg)
	if err != nil {
		return nil, err
	}
	s := new(scheduler)
	ctx, s.cancel = context.WithCancel(ctx)
	s.running.Go(func() {
		s.err = run(ctx, node, group, func(_ context.Context, due time.Time, token uint64) {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.ran = append(c.ran, jobRun{due, slices.Index(names, cfg.Name), token})
		})
	})
	return s, nil
}

func (c *memCluster) start(i int, withSeeds bool) {
	c.withoutSeeds = !withSeeds
	c.kit.Members()[i].Restart()
}

func (c *memCluster) stop(i int) {
	m := c.kit.Members()[i]
	m.Stop()
	if err := m.Program().err; err != nil {
		c.t.Errorf("%s: %v", m.Name(), err)
	}
}

func (c *memCluster) kill(i int) { c.kit.Members()[i].Kill() }

func (c *memCluster) cut(members ...int) {
	if len(members) == 0 {
		c.kit.Heal()
		return
	}
	var side []*selkietest.Member[*scheduler]
	for _, i := range members {
		side = append(side, c.kit.Members()[i])
	}
	c.kit.Partition(side...)
}

func (c *memCluster) runs() []jobRun {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.ran)
}
