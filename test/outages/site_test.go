package outages

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/simnet"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/tcp"
)

var (
	seedCount = flag.Int("seeds", long.Pick(1, 3), "how many seeds each test runs; clusters above 50 members run at most 3")
	runsLarge = flag.Bool("large", false, "also run the clusters above 50 members")
	hugeSize  = flag.Int("huge", 0, "the size of the cluster in TestAThirdOfAHugeCluster, such as 1000")
	period    = flag.Duration("period", 0, "the probe period, if it is not the default; the longest pause is then 5 s")
)

func TestMain(m *testing.M) { nodetest.Main(m) }

// A layout describes a cluster. Its first members only call, and all others offer the service web.
// The last one also offers db.
type layout struct {
	size, callers int
	overTCP       bool
	hasNoServices bool
	minSeeds      int  // At least this many seeds run, whatever the flag says.
	isYoung       bool // the test begins 15 seconds after the last start
}

// A site is a running cluster whose round trips take a millisecond.
type site struct {
	layout
	t       *testing.T
	rand    *rand.Rand
	network *simnet.Network
	nodes   []*selkie.Node
}

func addrOf(i int) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, byte(i / 250), byte(1 + i%250)}), 7946)
}

func indexOf(at netip.AddrPort) int {
	ip := at.Addr().As4()
	return 250*int(ip[2]) + int(ip[3]) - 1
}

// eachSeed runs a test once for each seed, in a cluster that has settled.
func (l layout) eachSeed(t *testing.T, test func(*site)) {
	t.Helper()
	seeds := max(*seedCount, l.minSeeds)
	if l.size > 10 {
		long.Only(t)
	}
	if l.size > 50 {
		if !*runsLarge {
			t.Skip("pass -large to run this cluster")
		}
		seeds = min(seeds, 3)
	}
	for seed := range uint64(seeds) {
		synctest.Test(t, func(t *testing.T) {
			s := &site{layout: l, t: t, rand: rand.New(rand.NewPCG(seed, uint64(l.size)))}
			s.network = simnet.New(seed, simnet.Conditions{Latency: time.Millisecond / 2})
			defer s.close()
			s.start()
			test(s)
		})
	}
}

func (s *site) start() {
	for i := range s.size {
		options := []func(*selkie.Config){nodetest.Seeds(addrOf(0).String()), func(c *selkie.Config) { s.configure(c, i) }}
		if s.overTCP {
			options = append(options, nodetest.OverTCP(s.t, tcp.Config{}))
		}
		s.nodes = append(s.nodes, nodetest.Start(s.t, s.network, addrOf(i).String(), options...))
		time.Sleep(time.Duration(20+s.rand.IntN(60)) * time.Millisecond)
	}
	time.Sleep(15*time.Second + time.Duration(s.rand.IntN(2000))*time.Millisecond)
	if !s.isYoung {
		time.Sleep(time.Duration(min(s.size, 60)) * time.Second)
	}
	nodetest.Settle(s.t, s.nodes, func(n *selkie.Node) bool {
		return n.Ready() == nil && (s.hasNoServices || len(nodetest.Usable(n, "web")) == s.size-s.callers)
	})
}

func (s *site) configure(c *selkie.Config, i int) {
	c.Name = fmt.Sprint("m", i)
	if *period != 0 {
		c.Protocol = swim.Config{Period: *period, LongestPause: 5 * time.Second}
	}
	if i >= s.callers && !s.hasNoServices {
		c.Services = append(c.Services, nodetest.Web)
	}
	if i == s.size-1 && !s.hasNoServices {
		c.Services = append(c.Services, selkie.Service{Name: "db", Addr: nodetest.Web.Addr})
	}
}

func (s *site) close() {
	for i := range s.nodes {
		s.network.Host(addrOf(i)).PowerOff()
	}
	for _, n := range s.nodes {
		n.Close()
	}
	time.Sleep(30 * time.Minute) // The last connections time out.
}

// resolve returns the members whose endpoints of a service one member sends calls to.
func (s *site) resolve(caller int, service string) (servers []int) {
	ended, cancel := context.WithCancel(s.t.Context())
	cancel()
	set, err := s.nodes[caller].Resolve(ended, service)
	assert.Must(s.t, err)
	for _, e := range set.All() {
		servers = append(servers, indexOf(e.Addr))
	}
	return servers
}

// drawServers divides the members into some random servers and all others. The callers are the
// first of the others.
func (s *site) drawServers(count int) (drawn, others []int) {
	for i := range s.callers {
		others = append(others, i)
	}
	for _, i := range s.rand.Perm(s.size - s.callers) {
		if len(drawn) < count {
			drawn = append(drawn, s.callers+i)
		} else {
			others = append(others, s.callers+i)
		}
	}
	return drawn, others
}

func (s *site) powerOff(members []int) {
	for _, i := range members {
		s.network.Host(addrOf(i)).PowerOff()
	}
	for _, i := range members {
		s.nodes[i].Close()
	}
}

// cut drops some protocols between two groups of members, in both directions. It ends earlier cuts.
func (s *site) cut(p simnet.Protocols, a, b []int) {
	s.network.Change(func(c *simnet.Conditions) {
		c.Cut = simnet.Cutting(p, func(from, to netip.AddrPort) bool {
			i, j := indexOf(from), indexOf(to)
			return (slices.Contains(a, i) && slices.Contains(b, j)) || (slices.Contains(b, i) && slices.Contains(a, j))
		})
	})
}

func (s *site) lose(share float64) {
	s.network.Change(func(c *simnet.Conditions) {
		c.DatagramLoss = share
		c.SegmentLoss = share
	})
}

// An observation says what some callers were told about a service, from a fault on.
type observation struct {
	// listed is the last time at which one of them got an endpoint of a failed member.
	listed time.Duration
	// meanListed is for how long a caller got the endpoint of a failed member, on average.
	meanListed time.Duration
	// missing is the longest total time for which one of them lacked an endpoint of a healthy
	// member.
	missing time.Duration
	// omissions counts how often any of them began to lack an endpoint of a healthy member.
	omissions int
	// busiest is the most packets that the members sent in one second, and packets is their number
	// in all.
	busiest, packets int
}

// observe follows the endpoints of web at up to five callers for some time. It sees every change,
// however short.
func (s *site) observe(d time.Duration, callers, failed []int) (o observation) {
	ctx, cancel := context.WithTimeout(s.t.Context(), d)
	defer cancel()
	callers = callers[:min(len(callers), 5)]
	results := make(chan observation)
	for _, caller := range callers {
		go func() { results <- s.follow(ctx, caller, failed) }()
	}
	const steps = 10 // in a second
	counts := []int{s.network.Sent().Packets}
	for ctx.Err() == nil {
		time.Sleep(time.Second / steps)
		counts = append(counts, s.network.Sent().Packets)
		last := len(counts) - 1
		o.busiest = max(o.busiest, counts[last]-counts[max(last-steps, 0)])
		o.packets = counts[last] - counts[0]
	}
	for range callers {
		r := <-results
		o.listed = max(o.listed, r.listed)
		o.meanListed += r.meanListed / time.Duration(len(callers))
		o.missing = max(o.missing, r.missing)
		o.omissions += r.omissions
	}
	return o
}

func (s *site) follow(ctx context.Context, caller int, failed []int) (o observation) {
	began := time.Now()
	since := began
	failedEndpoints := 0
	lacksHealthy := false
	account := func() {
		if failedEndpoints > 0 {
			o.listed = time.Since(began)
			o.meanListed += time.Since(since) * time.Duration(failedEndpoints) / time.Duration(len(failed))
		}
		if lacksHealthy {
			o.missing += time.Since(since)
		}
		since = time.Now()
	}
	for set := range s.nodes[caller].WatchEndpoints(ctx, "web") {
		account()
		healthy := slices.DeleteFunc(set.All(), func(e selkie.Endpoint) bool { return slices.Contains(failed, indexOf(e.Addr)) })
		failedEndpoints = set.Len() - len(healthy)
		wasComplete := !lacksHealthy
		lacksHealthy = len(healthy) < s.size-s.callers-len(failed)
		if wasComplete && lacksHealthy {
			o.omissions++
		}
	}
	account()
	return o
}

// report prints the worst and the median of some figures, and fails if either exceeds its limit. A
// median needs at least three figures. A seed does not fix the order of goroutines, so a rare run
// is slower than the worst of 20 usually is.
func report[T time.Duration | float64](t *testing.T, what string, figures []T, medianLimit, worstLimit T) {
	t.Helper()
	slices.Sort(figures)
	worst, median := figures[len(figures)-1], figures[len(figures)/2]
	t.Logf("%s, %s: %v at worst, %v in the median", t.Name(), what, worst, median)
	if *period != 0 { // The limits are those of the default settings.
		return
	}
	if worst > worstLimit || (len(figures) >= 3 && median > medianLimit) {
		t.Errorf("%s: want at most %v at worst, and %v in the median", what, worstLimit, medianLimit)
	}
}
