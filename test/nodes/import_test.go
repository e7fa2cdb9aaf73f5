package nodes

import (
	"errors"
	"fmt"
	"runtime"
	"strconv"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/insight"
	"github.com/selkie-go/selkie/internal/replica"
	"github.com/selkie-go/selkie/internal/simnet"
)

// importKeys writes keys with values of 100 bytes as "selkie map import" does through an agent, and
// returns how long that took.
func importKeys(t *testing.T, n *selkie.Node, count int) time.Duration {
	const batchEntries, requestTime, pause = 512, 2 * time.Millisecond, 250 * time.Millisecond
	agent, began := insight.Of(n), time.Now()
	for done := 0; done < count; {
		time.Sleep(requestTime)
		written, err := agent.WriteBatch("imported", func(yield func(string, []byte) bool) {
			for i := done; i < min(done+batchEntries, count); i++ {
				if !yield(fmt.Sprintf("key-%016d", i), make([]byte, 100)) {
					return
				}
			}
		})
		done += written
		assert.Must(t, agent.AwaitKept(t.Context()))
		if errors.Is(err, selkie.ErrFull) {
			time.Sleep(pause)
		} else {
			assert.Must(t, err)
		}
	}
	return time.Since(began)
}

func TestImportAmongThreeMembersIsNotHeldToTheRate(t *testing.T) {
	t.Parallel()
	long.Only(t)
	nodetest.OnSimulatedLAN(t, 3, func(t *testing.T, _ *simnet.Network, nodes []*selkie.Node) {
		const count = 100_000
		assert.AtMost(t, "the duration", importKeys(t, nodes[0], count), 5*time.Second)
		time.Sleep(time.Second)
		for _, n := range nodes {
			assert.Equal(t, "the keys", n.Stats().MapEntries, count)
		}
		nodetest.WantCalm(t, nodes)
	})
}

// A bystander is another program that writes through a member during an import.
type bystander struct {
	slowestAnswer, slowestSpread time.Duration
}

// write makes one write, and waits until the agent would answer and then until all readers have it.
func (b *bystander) write(t *testing.T, through *selkie.Node, readers []*selkie.Node, key string) {
	began := time.Now()
	assert.Must(t, through.Map("other").Set(key, nil))
	assert.Must(t, insight.Of(through).AwaitKept(t.Context()))
	b.slowestAnswer = max(b.slowestAnswer, time.Since(began))
	for _, n := range readers {
		for time.Since(began) < time.Minute {
			if _, ok := n.Map("other").Get(key); ok {
				break
			}
			time.Sleep(5 * time.Millisecond)
		}
	}
	b.slowestSpread = max(b.slowestSpread, time.Since(began))
}

func heapInUse() int {
	runtime.GC()
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc)
}

// writeUntil writes through the first two members in turn until the import has ended. It returns
// the largest heap that it has seen meanwhile.
func (b *bystander) writeUntil(t *testing.T, hasEnded func() bool, members []*selkie.Node) (mostHeap int) {
	for i := 0; !hasEnded(); i++ {
		time.Sleep(100 * time.Millisecond)
		b.write(t, members[i%2], members, strconv.Itoa(i))
		if i%8 == 0 { // A collection takes long in real time.
			mostHeap = max(mostHeap, heapInUse())
		}
	}
	return max(mostHeap, heapInUse())
}

func identities(nodes []*selkie.Node) (ids []selkie.ID) {
	for _, n := range nodes {
		ids = append(ids, n.Self().ID)
	}
	return ids
}

// The test measures the heap, so it does not run in parallel with others.
func TestImportAmongAHundredMembersHarmsNobody(t *testing.T) {
	long.Only(t)
	const count = 8000 // At the rate of single writes, these take four seconds.
	const slowRate = 256 * simnet.Kilobit
	slowLink := simnet.Resources{Rate: slowRate, DownloadRate: slowRate, Latency: 50 * time.Millisecond}
	for _, c := range []struct {
		name        string
		lastLink    simnet.Resources
		least, most time.Duration
	}{
		{"all links are fast", simnet.Resources{}, 0, 2 * time.Second},
		{"one link is slow", slowLink, 2 * time.Second, 5 * time.Second},
	} {
		t.Run(c.name, func(t *testing.T) {
			nodetest.OnSimulatedLAN(t, 100, func(t *testing.T, network *simnet.Network, nodes []*selkie.Node) {
				importer, fast, last := nodes[0], nodes[:99], network.Host(nodes[99].Self().Addr())
				last.Limit(c.lastLink)
				time.Sleep(10 * time.Second)
				idsBefore, heapBefore := identities(nodes), heapInUse()

				// Writes to one key use up the burst, which spares each member 9,000 further keys.
				for range replica.MaxBurst - replica.ReservedBurst {
					assert.Must(t, importer.Map("other").Set("burst", nil))
				}
				took := make(chan time.Duration, 1)
				go func() { took <- importKeys(t, importer, count) }()
				var other bystander
				mostHeap := other.writeUntil(t, func() bool { return len(took) > 0 }, fast)
				duration := <-took
				assert.AtMost(t, "the duration of the import", duration, c.most)
				assert.AtMost(t, "the least duration for the slowest member's sake", c.least, duration)
				assert.AtMost(t, "the answer to another write", other.slowestAnswer, 100*time.Millisecond)
				// The slow member may be a relay, which is passed over after a second (rule R5).
				assert.AtMost(t, "its way to the members on fast links", other.slowestSpread, 2*time.Second)
				assert.AtMost(t, "the heap of each member", (mostHeap-heapBefore)/len(nodes), 4*importer.Stats().MapBytes)

				time.Sleep(40 * time.Second) // A slow link stays full for all this time.
				last.Limit(simnet.Resources{})
				nodetest.Settle(t, nodes, func(n *selkie.Node) bool {
					return n.Maps()["imported"] == count && nodetest.Count(n, selkie.Alive) == len(nodes)
				})
				// A member that is declared down comes back with another identity.
				assert.Equal(t, "the identities", identities(nodes), idsBefore)
			})
		})
	}
}
