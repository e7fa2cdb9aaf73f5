package presence

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/repeat/replay"
	"github.com/selkie-go/selkie/internal/simnet"
)

var (
	firstSeed = flag.Uint64("first", 1, "the first seed of TestTablesAgreeAfterRandomFaults")
	seedCount = flag.Uint64("seeds", long.Pick[uint64](3, 20), "how many seeds TestTablesAgreeAfterRandomFaults runs")
)

var replayable = replay.Test{Package: "./presence", Args: []string{"-test.run", "RandomFaults", "-first", "{}", "-seeds", "1"}}

// The time that the tables may take after the members agree about each other.
const (
	repairBound         = 10 * time.Second
	lostLastChangeBound = 30 * time.Second
)

func TestTablesAgreeAfterRandomFaults(t *testing.T) {
	t.Parallel()
	slowest, seeds := make(map[time.Duration]time.Duration), make(map[time.Duration]int)
	for seed := *firstSeed; seed < *firstSeed+*seedCount; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			replayable.Run(t, seed, func() {
				synctest.Test(t, func(t *testing.T) {
					took, bound := newChaos(t, seed).run()
					slowest[bound] = max(slowest[bound], took)
					seeds[bound]++
				})
			})
		})
	}
	for bound, took := range slowest {
		t.Logf("%d seeds had a bound of %v, and the slowest took %v", seeds[bound], bound, took)
	}
}

// A chaos is a world in which members write while faults happen.
type chaos struct {
	*world
	seed    uint64
	random  *rand.Rand
	mirrors map[*member]*mirror
	writes  int
	lost    int // broadcasts that were taken away from a table
}

func newChaos(t *testing.T, seed uint64) *chaos {
	c := &chaos{world: newWorld(t), seed: seed, random: rand.New(rand.NewPCG(seed, 1)), mirrors: make(map[*member]*mirror)}
	c.network = simnet.New(seed, simnet.Conditions{Latency: pick(c.random, time.Millisecond, time.Millisecond, 30*time.Millisecond)})
	queue, packet := pick(c.random, 1024, 4), pick(c.random, 1400, 1400, 600)
	c.configure = append(c.configure, func(cfg *selkie.Config) {
		cfg.Protocol = cfg.Protocol.WithDefaults()
		cfg.EventBuffer, cfg.Protocol.MaxBroadcasts, cfg.Protocol.MaxPacket = queue, queue, packet
	})
	size := 2 + c.random.IntN(5)
	if seed%200 == 199 {
		size = 45 // Broadcasts are relayed.
	}
	c.grow(size)
	for _, m := range c.members {
		c.mirrors[m] = m.mirror(t)
	}
	return c
}

func pick[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

// run injects the faults, and returns how long the tables took to agree, and how long they were
// allowed to.
func (c *chaos) run() (took, bound time.Duration) {
	plan := rand.New(rand.NewPCG(c.seed, 2))
	for i := range 6 {
		f := pick(plan, faults...)
		c.random = rand.New(rand.NewPCG(c.seed, plan.Uint64())) // Leaving out one step does not change the others.
		if replay.Take(c.t, i, f.name) {
			f.inject(c, c.random.IntN(len(c.members)))
			c.writeFor(pick(c.random, 0, time.Second, 3*time.Second, 12*time.Second, 40*time.Second))
		}
	}
	c.heal(0)
	c.within(5*time.Minute, c.checkMembers)
	bound = repairBound
	switch {
	case c.seed%2 == 0:
		for _, m := range c.members {
			m.set(c.t, "last", "change")
		}
	case c.hasLostBroadcasts():
		bound = lostLastChangeBound
	}
	took = c.awaitTables(bound)
	for _, m := range c.members {
		assert.Must(c.t, c.mirrors[m].listing().differs(m.listing()))
		assert.Equal(c.t, "malformed messages", m.Stats().Malformed, 0)
		assert.Equal(c.t, "the size of the table", m.Stats().Bytes, sizeOf(m.listing()))
	}
	return took, bound
}

// awaitTables waits for the tables. An old suspicion can still end the members' agreement, and the
// time then starts again.
func (c *chaos) awaitTables(bound time.Duration) time.Duration {
	agreed := time.Now()
	c.within(5*time.Minute, func() error {
		err := c.checkMembers()
		if err != nil {
			agreed = time.Now()
			return err
		}
		err = c.checkTables()
		if err != nil && time.Since(agreed) >= bound {
			c.t.Fatalf("%v after the members agreed: %v", bound, err)
		}
		return err
	})
	return time.Since(agreed)
}

func sizeOf(l listing) (bytes int) {
	for at, value := range l {
		bytes += len(at.key) + len(value) + entryOverhead
	}
	return bytes
}

func (c *chaos) hasLostBroadcasts() bool {
	lost := uint64(c.lost)
	for _, m := range c.members {
		stats := m.node.Stats()
		lost += stats.BroadcastsLost + stats.BroadcastsUndelivered
	}
	return lost > 0
}

// writeFor lets random members change their entries for some time.
func (c *chaos) writeFor(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); {
		c.write(pick(c.random, c.members...))
		time.Sleep(pick(c.random, 0, time.Millisecond, d/10))
	}
}

func (c *chaos) write(m *member) {
	key := user(c.random.IntN(12))
	if c.random.IntN(3) == 0 {
		m.delete(key)
		return
	}
	c.writes++
	m.set(c.t, key, fmt.Sprint(c.writes)+strings.Repeat("x", pick(c.random, 0, 0, 0, 0, 0, 30, 400, 2000)))
}

// A fault happens to the member with an index, or to the network.
type fault struct {
	name   string
	inject func(c *chaos, i int)
}

var faults = []fault{
	{"partition", (*chaos).partition},
	{"cut a member off", func(c *chaos, i int) { c.cut(nodetest.Around(c.members[i].addr.String())) }},
	{"cut the paths into a member", func(c *chaos, i int) { c.cut(nodetest.Into(c.members[i].addr.String())) }},
	{"cut one path", (*chaos).cutPath},
	{"lose packets", func(c *chaos, _ int) { c.lose(pick(c.random, 0.05, 0.3)) }},
	{"heal", (*chaos).heal},
	{"restart a member", (*chaos).restart},
	{"restart a member", (*chaos).restart},
	{"pause a member", (*chaos).pause},
	{"lose broadcasts in a full queue", (*chaos).overflow},
	{"log many users in and out", (*chaos).burst},
}

func (c *chaos) heal(int) {
	c.cut(nil)
	c.lose(0)
}

func (c *chaos) lose(share float64) {
	c.network.Change(func(paths *simnet.Conditions) { paths.DatagramLoss, paths.SegmentLoss = share, share })
}

func (c *chaos) partition(int) {
	side := make(map[netip.AddrPort]int)
	for _, m := range c.members {
		side[m.addr] = c.random.IntN(2)
	}
	c.cut(func(from, to netip.AddrPort) bool { return side[from] != side[to] })
}

func (c *chaos) cutPath(i int) {
	a, b := c.members[i].addr, c.members[(i+1)%len(c.members)].addr
	c.cut(func(from, to netip.AddrPort) bool { return from == a && to == b || from == b && to == a })
}

func (c *chaos) restart(i int) {
	old := c.members[i]
	switch c.random.IntN(3) {
	case 0:
		old.node.Leave(context.Background())
	case 1:
		old.socket.Host().PowerOff()
	}
	old.kill()
	time.Sleep(pick(c.random, 2*time.Millisecond, time.Second, 15*time.Second))
	node, socket := c.startNode(i)
	time.Sleep(pick(c.random, 0, 0, 2*time.Second)) // The others may ask before the table is open.
	m := c.open(node, socket)
	c.members[i], c.mirrors[m] = m, m.mirror(c.t)
	c.write(m)
}

// pause stops the node of a member, while the others go on writing.
func (c *chaos) pause(i int) {
	m, d := c.members[i], pick(c.random, time.Second, 4*time.Second, 40*time.Second)
	m.socket.Host().Pause(d)
	go nodetest.Stall(m.node, d)
	c.writeFor(d)
}

func (c *chaos) overflow(i int) {
	stop := c.members[i].loseBroadcasts()
	c.writeFor(2 * time.Second)
	c.lost += stop()
}

// burst makes more changes than fit into the queues, and sometimes more deletions than the journal
// keeps.
func (c *chaos) burst(i int) {
	m, count := c.members[i], pick(c.random, 100, 100, 2500)
	m.logIn(c.t, 100, 100+count)
	time.Sleep(pick(c.random, 0, 20*time.Millisecond))
	for number := 100; number < 100+count; number++ {
		if number%50 != c.writes%50 {
			m.delete(user(number))
		}
	}
}
