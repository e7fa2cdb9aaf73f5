package implementations

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/netns"
)

// BenchmarkDetection measures how long it takes until every other member reports a
// member that is gone. Both libraries run with their defaults for local networks and
// with a key, as real processes in network namespaces. Each namespace has a member of
// each cluster, and a fault there hits both at the same time.
//
// It reports medians in seconds: until the first member and until all report it. It
// takes minutes, has the requirements of package netns, and nothing else may run
// meanwhile:
//
//	SELKIE_REAL=1 go test -run '^$' -bench 'Detection|CutLink' -benchtime 1x -count 5 -timeout 2h
//
// A higher -benchtime restarts the victim between the samples. Among 40 members, memberlist may
// then need longer than the benchmark waits until all know the victim again.
func BenchmarkDetection(b *testing.B) {
	for _, size := range []int{3, 5, 40} {
		for _, f := range faults {
			b.Run(fmt.Sprintf("%s/members=%d", f.name, size), func(b *testing.B) { benchDetection(b, size, f) })
		}
	}
}

// BenchmarkHalfLosesPower measures the seconds until all survivors have declared all dead members
// down, after five of ten machines have lost power at once. It has the requirements of
// BenchmarkDetection, and takes one sample in a new cluster for each -count.
func BenchmarkHalfLosesPower(b *testing.B) {
	const size = 10
	c := newClusters(b, size)
	pass(10*time.Second + rand.N(time.Second)) // The joins settle, and the probes have any phase.
	victims := rand.Perm(size)[:size/2]
	var rules []string
	for _, i := range victims {
		rules = append(rules, around(netns.Host(i))...)
	}
	began := time.Now()
	c.network.Lose(b, rules...)
	for _, name := range libraries {
		milliseconds := c.awaitLast(b, name, victims, began, func(l *life) moments { return l.downs })
		b.ReportMetric(milliseconds/1000, name+"-s/all")
	}
	b.ReportMetric(0, "ns/op")
}

// BenchmarkCutLink cuts the link between two members for 15 s, while they reach each
// other through the rest. It reports how many deaths are reported: all are false.
func BenchmarkCutLink(b *testing.B) {
	for _, size := range []int{3, 5, 40} {
		b.Run(fmt.Sprintf("members=%d", size), func(b *testing.B) {
			c := newClusters(b, size)
			deaths := map[string]int{}
			for b.Loop() {
				c.network.Lose(b, between(netns.Host(1), netns.Host(2))...)
				pass(15 * time.Second)
				for _, name := range libraries {
					for _, l := range c.members[name] {
						deaths[name] += l.forgetDowns()
					}
				}
				c.network.Lose(b)
				c.awaitOneView(b)
			}
			for _, name := range libraries {
				b.ReportMetric(float64(deaths[name])/float64(b.N), name+"-deaths")
			}
			b.ReportMetric(0, "ns/op")
		})
	}
}

// A fault makes a member fail. Its function end undoes the fault before the member
// restarts.
type fault struct {
	name       string
	begin, end func(*clusters, testing.TB, int)
}

var faults = []fault{
	{"kill", (*clusters).killed, func(*clusters, testing.TB, int) {}},
	{"stop", (*clusters).stopped, (*clusters).continued},
	{"power", (*clusters).silenced, (*clusters).connected},
	{"address", (*clusters).unaddressed, (*clusters).addressed},
}

func benchDetection(b *testing.B, size int, f fault) {
	c := newClusters(b, size)
	first, all := map[string][]float64{}, map[string][]float64{}
	victim := 0
	for b.Loop() {
		if victim != 0 {
			f.end(c, b, victim)
			// A member that was cut off has a bad health score for a while, which delays the next
			// verdict.
			c.killed(b, victim)
			c.started(b, victim)
			c.awaitOneView(b)
		}
		pass(3*time.Second + rand.N(time.Second)) // The joins settle, and the probes have any phase.
		victim = 1 + victim%(size-1)              // the first member is the seed
		began := time.Now()
		f.begin(c, b, victim)
		for _, name := range libraries {
			took := c.awaitDown(b, name, victim, began)
			first[name] = append(first[name], took[0])
			all[name] = append(all[name], took[len(took)-1])
		}
	}
	for _, name := range libraries {
		b.ReportMetric(median(first[name]), name+"-s/first")
		b.ReportMetric(median(all[name]), name+"-s/all")
	}
	b.ReportMetric(0, "ns/op")
}

func median(of []float64) float64 {
	slices.Sort(of)
	return (of[(len(of)-1)/2] + of[len(of)/2]) / 2
}

// clusters has one cluster of each library, in the same network.
type clusters struct {
	network   *netns.Network
	members   map[string][]*life
	libraries []string
	options   options
}

// waitLimit is the timeout of all waits.
const waitLimit = time.Minute

func newClusters(b *testing.B, size int) *clusters {
	return newClustersOf(b, size, options{}, libraries...)
}

func newClustersOf(b *testing.B, size int, o options, libraries ...string) *clusters {
	b.Helper()
	if os.Getenv("SELKIE_REAL") == "" {
		b.Skip("a busy machine spoils it: see BenchmarkDetection")
	}
	c := &clusters{network: netns.New(b, size), members: map[string][]*life{}, libraries: libraries, options: o}
	for _, name := range libraries {
		c.members[name] = make([]*life, size)
	}
	b.Cleanup(func() {
		for _, name := range libraries {
			for _, l := range c.members[name] {
				if l != nil {
					l.process.Kill()
				}
			}
		}
	})
	for i := range size {
		c.started(b, i)
	}
	c.awaitOneView(b)
	return c
}

func (c *clusters) started(tb testing.TB, i int) {
	for _, name := range c.libraries {
		l := newLife()
		if err := l.start(c.network.Ports[i], program{Library: name, Host: netns.Host(i), Seed: netns.Host(0), Options: c.options}); err != nil {
			tb.Fatal(err)
		}
		c.members[name][i] = l
	}
}

func (c *clusters) killed(_ testing.TB, i int) {
	for _, name := range c.libraries {
		c.members[name][i].process.Kill()
	}
}

func (c *clusters) stopped(tb testing.TB, i int)   { c.signal(tb, i, syscall.SIGSTOP) }
func (c *clusters) continued(tb testing.TB, i int) { c.signal(tb, i, syscall.SIGCONT) }

func (c *clusters) signal(tb testing.TB, i int, s syscall.Signal) {
	for _, name := range c.libraries {
		err := c.members[name][i].process.Signal(s)
		if err != nil {
			tb.Fatal(err)
		}
	}
}

// silenced imitates a machine that loses power.
func (c *clusters) silenced(tb testing.TB, i int) {
	c.network.Lose(tb, around(netns.Host(i))...)
}

func (c *clusters) connected(tb testing.TB, _ int) { c.network.Lose(tb) }

// unaddressed imitates a removed container, whose address no longer exists.
func (c *clusters) unaddressed(tb testing.TB, i int) {
	c.network.Ports[i].Run(tb, "", "ip", "link", "set", "eth0", "down")
	for j, port := range c.network.Ports {
		if j != i {
			port.Run(tb, "", "ip", "neigh", "del", netns.Host(i).String(), "dev", "eth0")
		}
	}
}

func (c *clusters) addressed(tb testing.TB, i int) {
	c.network.Ports[i].Run(tb, "", "ip", "link", "set", "eth0", "up")
}

// around returns the rules that drop all packets from and to a member.
func around(x netip.Addr) []string {
	return []string{fmt.Sprintf("ip saddr %v drop", x), fmt.Sprintf("ip daddr %v drop", x)}
}

// between returns the rules that drop all packets between two members.
func between(x, y netip.Addr) []string {
	const rule = "ip saddr %v ip daddr %v drop"
	return []string{fmt.Sprintf(rule, x, y), fmt.Sprintf(rule, y, x)}
}

// awaitDown returns after how many seconds the others reported a member, in order.
func (c *clusters) awaitDown(tb testing.TB, name string, victim int, began time.Time) []float64 {
	tb.Helper()
	var took []float64
	await(tb, fmt.Sprintf("all members of %s know that %d is gone", name, victim), func() bool {
		took = took[:0]
		for i, l := range c.members[name] {
			if i == victim {
				continue
			}
			at, down := l.down(netns.Host(victim), began)
			if !down {
				return false
			}
			took = append(took, at.Sub(began).Seconds())
		}
		return true
	})
	slices.Sort(took)
	return took
}

// awaitOneView waits until every member lists all.
func (c *clusters) awaitOneView(tb testing.TB) {
	tb.Helper()
	for _, name := range c.libraries {
		members := c.members[name]
		await(tb, "all members of "+name+" know each other", func() bool {
			return !slices.ContainsFunc(members, func(l *life) bool { return l.known() != len(members) })
		})
	}
}

func await(tb testing.TB, what string, holds func() bool) {
	tb.Helper()
	for began := time.Now(); !holds(); pass(10 * time.Millisecond) {
		if time.Since(began) > waitLimit {
			tb.Fatalf("not within %v: %s", waitLimit, what)
		}
	}
}

// A life is one process of a member, with its reports.
type life struct {
	process *netns.Process

	mu       sync.Mutex
	view     map[netip.Addr]bool
	downs    map[netip.Addr]time.Time // time of the latest report about each member
	lastDown atomic.Pointer[netns.Line]
	gones    map[netip.Addr]time.Time // the same for the proof that its process is gone
}

func newLife() *life {
	return &life{
		view: map[netip.Addr]bool{}, downs: map[netip.Addr]time.Time{}, gones: map[netip.Addr]time.Time{},
	}
}

func (l *life) start(in *netns.Namespace, p program) (err error) {
	l.process, err = in.Start(p, os.Stderr, l.record)
	return err
}

// record applies an event to the view of the process.
func (l *life) record(e netns.Line) {
	l.mu.Lock()
	defer l.mu.Unlock()
	host := e.Member.Addr.Addr()
	switch e.Kind {
	case "snapshot":
		for _, m := range e.Members {
			l.view[m.Addr.Addr()] = true
		}
	case "up":
		l.view[host] = true
	case "suspect":
		l.view[host] = true
		if e.Member.Gone {
			l.gones[host] = e.Time
		}
	case "down":
		delete(l.view, host)
		l.downs[host] = e.Time
		l.lastDown.Store(&e)
	}
}

func (l *life) known() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.view)
}

// down returns when the process reported a member, if that was after a time.
func (l *life) down(who netip.Addr, after time.Time) (time.Time, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	at := l.downs[who]
	return at, at.After(after)
}

// forgetDowns returns the number of members that were reported down since the last
// call.
func (l *life) forgetDowns() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	defer clear(l.downs)
	return len(l.downs)
}
