package nodes

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/simnet"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/mem"
)

// One of five machines loses power while a member sends 400 small broadcasts a second. The three
// healthy receivers keep up, so no call may fail, and they get every message.
func TestBroadcastsGoOnWhileOneMachineIsDead(t *testing.T) {
	t.Parallel()
	long.Only(t)
	nodetest.OnLAN(t, 5, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
		got := countMessages(nodes[1:]...)
		cutWhere(network, nodetest.Around(parttest.Addr(4)))
		for range 4000 {
			assert.Must(t, nodes[0].Broadcast([]byte("hello")))
			time.Sleep(time.Second / 400)
		}
		time.Sleep(2 * time.Second)
		assert.Equal(t, "copies", got.Load(), 3*4000)
	})
}

// A chat is a cluster whose first member broadcasts numbered payloads of 200 bytes. The test fails
// if a member gets one twice, out of order or after a gap.
type chat struct {
	t       *testing.T
	network *simnet.Network
	nodes   []*selkie.Node
	sent    int

	mu       sync.Mutex
	received []int
	delay    []time.Duration // the longest of each member
	handling []time.Duration // how long each member takes for a broadcast
}

// inChat runs a test with a round trip of 1 ms. The seed puts the timers of the members out of
// step.
func inChat(t *testing.T, size int, seed uint64, test func(*testing.T, *chat), configure ...func(*selkie.Config)) {
	synctest.Test(t, func(t *testing.T) {
		c := &chat{
			t: t, network: simnet.New(seed, simnet.Conditions{Latency: time.Millisecond / 2}),
			received: make([]int, size), delay: make([]time.Duration, size), handling: make([]time.Duration, size),
		}
		random := rand.New(rand.NewPCG(seed, 0))
		for i := range size {
			n := nodetest.Start(t, c.network, parttest.Addr(i), append(configure, nodetest.Seeds(parttest.Addr(0)))...)
			c.nodes = append(c.nodes, nodetest.Receive(n, func(m selkie.Message) { time.Sleep(c.note(i, m.Payload)) }))
			time.Sleep(time.Duration(random.Int64N(int64(time.Second))))
		}
		nodetest.Settle(t, c.nodes, func(n *selkie.Node) bool { return nodetest.Count(n, selkie.Alive) == size })
		time.Sleep(10 * time.Second)
		test(t, c)
	})
}

// note records a payload at a member, and returns how long the member takes for it.
func (c *chat) note(i int, payload []byte) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	number := int(binary.BigEndian.Uint64(payload))
	if number != c.received[i] {
		c.t.Errorf("member %d gets broadcast %d in place of %d", i, number, c.received[i])
	}
	c.received[i] = number + 1
	c.delay[i] = max(c.delay[i], time.Since(time.Unix(0, int64(binary.BigEndian.Uint64(payload[8:])))))
	return c.handling[i]
}

// broadcast reports whether the sender has accepted another payload.
func (c *chat) broadcast() bool {
	payload := make([]byte, 200)
	binary.BigEndian.PutUint64(payload, uint64(c.sent))
	binary.BigEndian.PutUint64(payload[8:], uint64(time.Now().UnixNano()))
	if err := c.nodes[0].Broadcast(payload); err != nil {
		assert.WantError(c.t, "Broadcast", err, selkie.ErrFull)
		return false
	}
	c.sent++
	return true
}

// talk broadcasts at a rate for some time, and returns how many calls have failed.
func (c *chat) talk(perSecond int, d time.Duration) (failed int) {
	for range d / time.Millisecond {
		for range perSecond / 1000 {
			if !c.broadcast() {
				failed++
			}
		}
		time.Sleep(time.Millisecond)
	}
	return failed
}

// flood broadcasts all that the sender accepts for some time, and returns the most that were
// pending.
func (c *chat) flood(d time.Duration) (pending int) {
	const pause = 10 * time.Millisecond
	for range d / pause {
		for c.broadcast() {
		}
		pending = max(pending, c.nodes[0].Stats().PendingBroadcasts)
		time.Sleep(pause)
	}
	return pending
}

func (c *chat) host(i int) *simnet.Host { return c.network.Host(c.nodes[i].Self().Addr()) }

// freeze stops the process of a member for some time. Its machine still accepts connections.
func (c *chat) freeze(i int, d time.Duration) {
	c.host(i).Pause(d)
	go nodetest.Stall(c.nodes[i], d)
}

// wantAll checks that some members have every broadcast, and returns their longest delay.
func (c *chat) wantAll(members ...int) (delay time.Duration) {
	c.t.Helper()
	synctest.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, i := range members {
		assert.Equal(c.t, fmt.Sprint("broadcasts at member ", i), c.received[i], c.sent)
		delay = max(delay, c.delay[i])
	}
	return delay
}

func TestFigureOfBroadcastsBesideASilentMember(t *testing.T) {
	t.Parallel()
	long.Only(t)
	for name, fail := range map[string]func(*chat){
		"power loss": func(c *chat) { c.host(4).PowerOff() },
		"frozen":     func(c *chat) { c.freeze(4, time.Minute) },
	} {
		failed, pending, delay := 0, 0, time.Duration(0)
		for seed := range uint64(scaled(2, 20)) {
			inChat(t, 5, seed, func(t *testing.T, c *chat) {
				failed += c.talk(1000, time.Second)
				fail(c)
				for nodetest.Count(c.nodes[0], selkie.Down) == 0 {
					pending = max(pending, c.nodes[0].Stats().PendingBroadcasts)
					failed += c.talk(1000, 100*time.Millisecond)
				}
				failed += c.talk(1000, time.Second)
				c.host(4).PowerOff() // A process that woke after its verdict would see a gap.
				time.Sleep(time.Second)
				delay = max(delay, c.wantAll(1, 2, 3))
			})
		}
		t.Logf("%s: %d failed, at most %d pending, longest delay %v", name, failed, pending, delay)
		assert.Equal(t, "failed broadcasts", failed, 0)
		assert.AtMost(t, "delay at the healthy members", delay, 100*time.Millisecond)
	}
}

func TestFrozenMemberThatWakesGetsItsBacklog(t *testing.T) {
	t.Parallel()
	long.Only(t)
	for _, size := range []int{2, 5} {
		inChat(t, size, 1, func(t *testing.T, c *chat) {
			c.freeze(1, 3*time.Second)
			assert.Equal(t, "failed broadcasts", c.talk(1000, 5*time.Second), 0)
			assert.Must(t, c.nodes[0].Leave(t.Context()))
			c.wantAll(1, size-1)
		})
	}
}

func TestRelayedBroadcastsGoOnBesideASilentMember(t *testing.T) {
	t.Parallel()
	long.Only(t)
	inChat(t, 44, 1, func(t *testing.T, c *chat) {
		c.talk(1000, time.Second)
		c.host(43).PowerOff()
		assert.Equal(t, "failed broadcasts", c.talk(1000, 10*time.Second), 0)
		time.Sleep(10 * time.Second)
		t.Log("longest delay:", c.wantAll(1, 10, 20, 30, 42))
	})
}

func TestBacklogIsBoundedAndEndsWithTheVerdict(t *testing.T) {
	t.Parallel()
	long.Only(t)
	inChat(t, 5, 1, func(t *testing.T, c *chat) {
		c.host(4).PowerOff()
		pending := c.flood(4 * time.Second)
		assert.AtMost(t, "bytes of the backlog", pending*(200+64), 16<<20)
		assert.AtMost(t, "the least backlog", 50_000, pending)
		nodetest.Settle(t, c.nodes[:1], func(n *selkie.Node) bool { return nodetest.Count(n, selkie.Down) == 1 })
		assert.Equal(t, "failed broadcasts afterwards", c.talk(10_000, time.Second/2), 0)
		began := time.Now()
		assert.Must(t, c.nodes[0].Leave(t.Context()))
		assert.AtMost(t, "Leave", time.Since(began), time.Second)
		c.wantAll(1, 2, 3)
	})
}

func TestProgramKeepsItsOwnLimitOfBroadcasts(t *testing.T) {
	t.Parallel()
	for _, limit := range []int{100, 2000} {
		inChat(t, 3, 1, func(t *testing.T, c *chat) {
			c.host(2).PowerOff()
			assert.Equal(t, "pending", c.flood(3*time.Second), limit)
		}, func(c *selkie.Config) { c.Protocol.MaxBroadcasts = limit })
	}
}

func TestProfileAllowsABacklogOfBroadcasts(t *testing.T) {
	t.Parallel()
	inChat(t, 3, 1, func(t *testing.T, c *chat) {
		c.host(2).PowerOff()
		assert.Equal(t, "failed broadcasts", c.talk(1000, 1500*time.Millisecond), 0)
	}, func(c *selkie.Config) { c.Protocol = swim.LAN(3) })
}

// Members that answer get no backlog, however slow they are, so that Leave can hand over what a
// flood has queued.
func TestSlowMembersStillLimitAFloodOfBroadcasts(t *testing.T) {
	t.Parallel()
	long.Only(t)
	for name, slowDown := range map[string]func(*chat){
		"narrow upload":   func(c *chat) { c.host(0).Limit(simnet.Resources{Rate: 300 << 10}) },
		"queue in upload": func(c *chat) { c.host(0).Limit(simnet.Resources{Rate: 300 << 10, Backlog: 200 * time.Millisecond}) },
		"distant member":  func(c *chat) { c.host(1).Limit(simnet.Resources{Latency: 75 * time.Millisecond}) },
	} {
		for _, size := range []int{2, 5} {
			t.Run(fmt.Sprint(name, " among ", size), func(t *testing.T) {
				inChat(t, size, 1, func(t *testing.T, c *chat) {
					slowDown(c)
					time.Sleep(time.Minute) // The estimates of the round trips follow.
					pending := c.flood(3 * time.Second)
					began := time.Now()
					assert.Must(t, c.nodes[0].Leave(t.Context()))
					t.Logf("%d sent, at most %d pending, Leave takes %v", c.sent, pending, time.Since(began))
					assert.AtMost(t, "pending", pending, 1024)
					time.Sleep(time.Second)
					c.wantAll(1, size-1)
				})
			})
		}
	}
}

// One member gets the first copies and runs ahead, while the pings to the other wait behind them.
func TestPingInOurOwnQueueGivesNoBacklog(t *testing.T) {
	t.Parallel()
	long.Only(t)
	for seed := range uint64(5) {
		inChat(t, 3, seed, func(t *testing.T, c *chat) {
			c.host(0).Limit(simnet.Resources{Rate: 300 << 10, Backlog: 200 * time.Millisecond})
			assert.Equal(t, "pending", c.flood(6*time.Second), 1024)
		})
	}
}

func TestSlowReceiverStillLimitsAFloodOfBroadcasts(t *testing.T) {
	t.Parallel()
	long.Only(t)
	inChat(t, 3, 1, func(t *testing.T, c *chat) {
		c.mu.Lock()
		c.handling[1] = time.Millisecond / 2
		c.mu.Unlock()
		assert.Equal(t, "pending", c.flood(time.Second), 1024)
		began := time.Now()
		assert.Must(t, c.nodes[0].Leave(t.Context()))
		assert.AtMost(t, "Leave", time.Since(began), time.Second)
		time.Sleep(time.Second)
		c.wantAll(1, 2)
	})
}

// Even pings are late in the queue of this link, but that does not make the members silent.
func TestLongQueueInTheUploadAllowsNoLargeBacklog(t *testing.T) {
	t.Parallel()
	long.Only(t)
	for _, size := range []int{2, 5} {
		for _, load := range []func(*chat){
			func(c *chat) { c.flood(15 * time.Second) },
			func(c *chat) { c.talk(1000, 15*time.Second) },
		} {
			inChat(t, size, 1, func(t *testing.T, c *chat) {
				c.host(0).Limit(simnet.Resources{Rate: 256 * simnet.Kilobit, Backlog: time.Second})
				load(c)
				assert.AtMost(t, "pending", c.nodes[0].Stats().PendingBroadcasts, 2048)
			})
		}
	}
}

func TestMemberJoinsWhileAnotherHasABacklog(t *testing.T) {
	t.Parallel()
	long.Only(t)
	inChat(t, 3, 1, func(t *testing.T, c *chat) {
		c.host(2).PowerOff()
		failed := c.talk(1000, 2*time.Second)
		before := c.sent
		got := countMessages(nodetest.Start(t, c.network, parttest.Addr(3), nodetest.Seeds(parttest.Addr(0))))
		failed += c.talk(1000, time.Second)
		time.Sleep(time.Second)
		assert.Equal(t, "failed broadcasts", failed, 0)
		assert.AtMost(t, "broadcasts that the new member lacks", c.sent-before-int(got.Load()), 0)
		assert.AtMost(t, "broadcasts from just before its start", int(got.Load())-(c.sent-before), 2)
		c.wantAll(1)
	})
}
