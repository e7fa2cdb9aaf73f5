package detection

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/simnet"
)

// A cluster has members of one library on a simulated network, and records their verdicts.
type cluster struct {
	random  *rand.Rand
	network *simnet.Network
	hosts   []*simnet.Host
	members []member

	mu       sync.Mutex
	declared map[verdict]time.Time // the first time of each verdict
	verdicts int                   // the number of verdicts, including repeated ones
}

// A verdict says that one member has declared another down.
type verdict struct{ by, about netip.AddrPort }

func newCluster(seed uint64) *cluster {
	return &cluster{
		random:   rand.New(rand.NewPCG(seed, 0)),
		network:  simnet.New(seed, simnet.Conditions{Latency: 250 * time.Microsecond}),
		declared: make(map[verdict]time.Time),
	}
}

// start starts the members, and returns when they have known each other for a while.
func (c *cluster) start(t *testing.T, l library, size int) {
	for i := range size {
		host := c.network.Host(addrOf(i))
		m := l.start(t, host.Listen(), func(down netip.AddrPort) { c.record(verdict{by: addrOf(i), about: down}) })
		c.hosts = append(c.hosts, host)
		c.members = append(c.members, m)
		time.Sleep(c.within(2 * time.Second)) // The timers of the members must be out of step.
	}
	for slices.ContainsFunc(c.members, func(m member) bool { return m.count() < size }) {
		time.Sleep(time.Second)
	}
	time.Sleep(10*time.Second + c.within(10*time.Second))
}

func (c *cluster) stop() {
	for _, m := range c.members {
		m.stop()
	}
	time.Sleep(3 * time.Minute) // The last connections time out.
}

// within returns a random duration below d.
func (c *cluster) within(d time.Duration) time.Duration {
	return time.Duration(c.random.Int64N(int64(d)))
}

func (c *cluster) record(v verdict) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.verdicts++
	if c.declared[v].IsZero() {
		c.declared[v] = time.Now()
	}
}

func (c *cluster) countVerdicts() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.verdicts
}

// timesOf returns how long after an instant each of the matching verdicts was first reached.
func (c *cluster) timesOf(began time.Time, matches func(verdict) bool) (times []time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for v, at := range c.declared {
		if matches(v) {
			times = append(times, at.Sub(began))
		}
	}
	return times
}
