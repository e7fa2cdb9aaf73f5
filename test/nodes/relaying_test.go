package nodes

import (
	"context"
	"encoding/binary"
	"flag"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/simnet"
	"github.com/selkie-go/selkie/transport/mem"
)

// These tests measure clusters in which members relay. With -v they print the figures of
// docs/sizing.md.

var writers = flag.Int("writers", 48, "the size of the cluster in TestFigureOfManyWriters")

// A countedMember is a node with the machine that counts what it sends.
type countedMember struct {
	*selkie.Node
	host    *simnet.Host
	counted simnet.Traffic // up to the last call of traffic
	isDark  atomic.Bool    // its machine has lost power
}

type countedCluster struct{ members []*countedMember }

// startCounted starts an encrypted cluster with paths of a millisecond.
func startCounted(t *testing.T, size int) *countedCluster {
	c, network, key := &countedCluster{}, nodetest.NewSimulatedLAN(), selkie.NewKey()
	for i := range size {
		n := nodetest.Start(t, network, parttest.Addr(i), nodetest.Seeds(parttest.Addr(0)), nodetest.WithKeys(key))
		m := &countedMember{Node: n, host: network.Host(n.Self().Addr())}
		c.members = append(c.members, m)
		time.Sleep(5 * time.Millisecond)
	}
	time.Sleep(15 * time.Second)
	c.traffic()
	return c
}

type spread struct{ mean, most int }

// traffic returns what the members have sent since the last call.
func (c *countedCluster) traffic() (packets, bytes spread) {
	for _, m := range c.members {
		total := m.host.Sent()
		sent := total.Since(m.counted)
		m.counted = total
		p, b := sent.Packets, sent.Payload
		packets, bytes = spread{packets.mean + p, max(packets.most, p)}, spread{bytes.mean + b, max(bytes.most, b)}
	}
	packets.mean, bytes.mean = packets.mean/len(c.members), bytes.mean/len(c.members)
	return packets, bytes
}

// timeToAll returns how long a value of the last member takes to reach all others.
func (c *countedCluster) timeToAll(t *testing.T, key string, size int) time.Duration {
	began := time.Now()
	assert.Must(t, c.members[len(c.members)-1].Map("m").Set(key, make([]byte, size)))
	for _, m := range c.members {
		for _, ok := m.Map("m").Get(key); !ok && time.Since(began) < time.Minute; _, ok = m.Map("m").Get(key) {
			time.Sleep(time.Millisecond)
		}
	}
	return time.Since(began)
}

// powerOff silences every twentieth member.
func (c *countedCluster) powerOff() {
	for i := 5; i < len(c.members); i += 20 {
		c.members[i].isDark.Store(true)
		c.members[i].host.PowerOff()
		go c.members[i].Close()
	}
}

const (
	heartbeatEvery = 5 * time.Second
	heartbeats     = 3
)

// A medium carries heartbeats.
type medium struct {
	send    func(n *selkie.Node, key string, value []byte) error
	receive func(ctx context.Context, n *selkie.Node, got func([]byte))
}

func inMap(name string) medium {
	return medium{
		func(n *selkie.Node, key string, value []byte) error { return n.Map(name).Set(key, value) },
		func(ctx context.Context, n *selkie.Node, got func([]byte)) {
			for e := range n.Map(name).Watch(ctx) {
				got(e.Value)
			}
		},
	}
}

var inBroadcasts = medium{
	func(n *selkie.Node, _ string, value []byte) error { return n.Broadcast(value) },
	func(ctx context.Context, n *selkie.Node, got func([]byte)) {
		for m := range n.Receive(ctx) {
			got(m.Payload)
		}
	},
}

// beat lets every member send 100 bytes a few times, and checks that all survivors get those of
// each other. It returns the 99th percentile of their delays.
func (c *countedCluster) beat(t *testing.T, name string, by medium) time.Duration {
	ctx, stop := context.WithCancel(t.Context())
	began, delays := time.Now(), make([][]time.Duration, len(c.members))
	counts := make([][]uint8, len(c.members))
	var all sync.WaitGroup
	for i, m := range c.members {
		counts[i] = make([]uint8, len(c.members))
		all.Go(func() {
			by.receive(ctx, m.Node, func(value []byte) {
				counts[i][binary.BigEndian.Uint64(value)]++
				delays[i] = append(delays[i], time.Since(began)-time.Duration(binary.BigEndian.Uint64(value[8:])))
			})
		})
		all.Go(func() {
			time.Sleep(heartbeatEvery * time.Duration(i) / time.Duration(len(c.members)))
			for range heartbeats {
				value := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, uint64(i)), uint64(time.Since(began)))
				if err := by.send(m.Node, strconv.Itoa(i), append(value, make([]byte, 84)...)); err != nil && !m.isDark.Load() {
					t.Error(err)
				}
				time.Sleep(heartbeatEvery)
			}
		})
	}
	c.traffic()
	time.Sleep(heartbeats * heartbeatEvery)
	packets, bytes := c.traffic()
	time.Sleep(heartbeatEvery)
	stop()
	all.Wait()
	for i, m := range c.members {
		for from, count := range counts[i] {
			if count != heartbeats && from != i && !m.isDark.Load() && !c.members[from].isDark.Load() {
				t.Fatalf("%s: member %d has got %d heartbeats of member %d", name, i, count, from)
			}
		}
	}
	sorted, seconds := slices.Sorted(slices.Values(slices.Concat(delays...))), int(heartbeats*heartbeatEvery/time.Second)
	p99 := sorted[len(sorted)*99/100]
	t.Logf("%s: p99 %v; each second, %d packets and %d bytes, or %d and %d at the busiest member", name, p99,
		packets.mean/seconds, bytes.mean/seconds, packets.most/seconds, bytes.most/seconds)
	most := 60 * seconds
	if c.members[5].isDark.Load() { // the failures have to be gossiped
		most *= 2
	}
	if packets.mean > most || packets.most > 10*packets.mean {
		t.Errorf("%s: the members send too many packets", name)
	}
	return p99
}

func TestFigureOfManyWriters(t *testing.T) {
	t.Parallel()
	long.Only(t)
	synctest.Test(t, func(t *testing.T) {
		const size = 60_000
		before := liveHeap()
		c := startCounted(t, *writers)
		t.Logf("heap of an idle member: %d KiB", (liveHeap()-before)/int64(*writers)>>10)
		assert.AtMost(t, "time of a large value", c.timeToAll(t, "large", size), time.Second/2)
		time.Sleep(3 * time.Second)
		_, bytes := c.traffic()
		assert.AtMost(t, "its copies at the busiest member", bytes.most/size, 16)

		assert.AtMost(t, "writes", c.beat(t, "writes", inMap("calm")), time.Second)
		assert.AtMost(t, "broadcasts", c.beat(t, "broadcasts", inBroadcasts), time.Second)
		time.AfterFunc(heartbeatEvery, c.powerOff)
		assert.AtMost(t, "writes during crashes", c.beat(t, "writes during crashes", inMap("crashes")), 2*time.Second)
	})
}

func TestLargeClusterKeepsThePromisesOfASmallOne(t *testing.T) {
	t.Parallel()
	long.Only(t)
	synctest.Test(t, func(t *testing.T) {
		c := startCounted(t, 44)
		assert.AtMost(t, "first write", c.timeToAll(t, "first", 100), time.Second)
		time.Sleep(time.Second)
		assert.AtMost(t, "second write", c.timeToAll(t, "second", 100), 50*time.Millisecond)

		writer, began := c.members[20], time.Now()
		assert.Must(t, writer.Map("m").Set("synced", []byte{1}))
		assert.Must(t, writer.Sync(t.Context()))
		assert.AtMost(t, "Sync", time.Since(began), 10*time.Millisecond)

		var got atomic.Int64
		for _, m := range c.members {
			nodetest.Receive(m.Node, func(selkie.Message) { got.Add(1) })
		}
		assert.Must(t, writer.Broadcast([]byte("goodbye")))
		assert.Must(t, writer.Leave(t.Context()))
		synctest.Wait()
		assert.Equal(t, "members with the last broadcast", int(got.Load()), len(c.members)-1)
	})
}

func TestLateConfirmationsOfRelaysDoNotLimitBroadcasts(t *testing.T) {
	t.Parallel()
	long.Only(t)
	nodetest.OnLAN(t, 42, func(t *testing.T, _ *mem.Network, nodes []*selkie.Node) {
		const count = 2500
		got := countMessages(nodes[1])
		for range count / 50 { // 10,000 a second
			for range 50 {
				assert.Must(t, nodes[0].Broadcast([]byte{1}))
			}
			time.Sleep(5 * time.Millisecond)
		}
		time.Sleep(time.Second)
		assert.Equal(t, "broadcasts", got.Load(), count)
	})
}

func TestSyncedWriteOfACrashedMemberSpreadsWhileOthersKeepWriting(t *testing.T) {
	t.Parallel()
	long.Only(t)
	nodetest.OnLAN(t, 44, func(t *testing.T, _ *mem.Network, nodes []*selkie.Node) {
		for _, key := range []string{"first", "last"} { // the second parcel has to wait for its batch
			assert.Must(t, nodes[0].Map("m").Set(key, []byte{1}))
			assert.Must(t, nodes[0].Sync(t.Context()))
		}
		assert.Must(t, nodes[0].Close())
		for i := range 120 {
			assert.Must(t, nodes[1].Map("m").Set("beat", []byte{byte(i)}))
			time.Sleep(time.Second / 2)
		}
		for i, n := range nodes {
			if _, ok := n.Map("m").Get("last"); !ok {
				t.Fatalf("member %d lacks the write", i)
			}
		}
	})
}

func TestWriteOfAJoiningMemberIsRelayed(t *testing.T) {
	t.Parallel()
	long.Only(t)
	nodetest.OnSimulatedLAN(t, 70, func(t *testing.T, network *simnet.Network, nodes []*selkie.Node) {
		const size = 60_000
		joiner := nodetest.Start(t, network, parttest.Addr(len(nodes)), nodetest.Seeds(parttest.Addr(0)))
		assert.Must(t, joiner.Map("m").Set("k", make([]byte, size)))
		time.Sleep(time.Second)
		for _, n := range nodes {
			assert.Equal(t, "entries", n.Stats().MapEntries, 1)
		}
		time.Sleep(3 * time.Second)
		assert.AtMost(t, "copies", network.Host(joiner.Self().Addr()).Sent().Payload/size, 16)
	})
}
