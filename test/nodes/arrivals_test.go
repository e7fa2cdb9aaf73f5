package nodes

import (
	"context"
	"flag"
	"fmt"
	"strings"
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

var starts = flag.Int("starts", long.Pick(2, 6), "how many clusters TestMembersArriveWithTheirTags starts")

// These are the round trips of the tests' networks.
const (
	nearby  = 2 * time.Millisecond
	distant = 150 * time.Millisecond
)

// Clusters of 10 to 50 nodes start one after the other, on a network without loss. Every other
// one has a round trip of 150 ms.
func TestMembersArriveWithTheirTags(t *testing.T) {
	t.Parallel()
	for i := range *starts {
		size := 10 + (12+7*i)%41
		pause := []time.Duration{50, 10, 100, 0, 25}[i%5] * time.Millisecond
		seeds := 1 + (i+1)%3
		roundTrip := []time.Duration{nearby, distant}[i%2]
		t.Run(fmt.Sprint(size, " nodes, ", pause, " apart, ", seeds, " seeds, ", roundTrip), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { startAndWantTags(t, size, seeds, pause, roundTrip, "web") })
		})
	}
}

func TestLargeTagsReachEverySeedInTime(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { startAndWantTags(t, 22, 3, 50*time.Millisecond, nearby, largeTag) })
}

func TestDistantMembersArriveWithLargeTags(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { startAndWantTags(t, 6, 1, 2*time.Second, distant, largeTag) })
}

// largeTag fits into no packet.
var largeTag = strings.Repeat("w", 2500)

func startAndWantTags(t *testing.T, size, seeds int, pause, roundTrip time.Duration, role string) {
	network := simnet.New(1, simnet.Conditions{Latency: roundTrip / 2})
	addrs := []string{parttest.Addr(0), parttest.Addr(1), parttest.Addr(2)}
	var recorders []*nodetest.Recorder
	for i := range size {
		n := nodetest.Start(t, network, parttest.Addr(i), nodetest.Seeds(addrs[:seeds]...), func(c *selkie.Config) {
			c.Tags = map[string]string{"role": role}
		})
		recorders = append(recorders, nodetest.Record(t, n))
		time.Sleep(pause)
	}
	time.Sleep(5*time.Second + 20*roundTrip)
	for i, r := range recorders {
		arrivals := 0
		for len(r.Events) > 0 {
			e := <-r.Events
			if e.Kind != selkie.EventUp {
				continue
			}
			arrivals++
			if _, hasTags := e.Member.Tag("role"); !hasTags {
				t.Errorf("node %d reports %v without its tags at %v", i, e.Member.Addr(), e.Time.Format("05.000"))
			}
		}
		assert.Equal(t, fmt.Sprint("the arrivals at node ", i), arrivals, size-1)
	}
}

// Large tags need a stream, and this network carries none.
func TestWaitForTagsThatCannotArrive(t *testing.T) {
	t.Parallel()
	const never = time.Hour
	for name, test := range map[string]struct{ sendAfter, listedAfter time.Duration }{
		"no message":       {sendAfter: never, listedAfter: 3 * time.Second},
		"an early message": {sendAfter: 100 * time.Millisecond, listedAfter: time.Second},
		"a late message":   {sendAfter: 2 * time.Second, listedAfter: 2 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			nodetest.OnLAN(t, 1, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
				network.Change(func(n *mem.Network) { n.CutStream = everyPath })
				nodetest.Receive(nodes[0], func(selkie.Message) {})
				events := nodetest.Record(t, nodes[0]).Events
				began := time.Now()
				newcomer := nodetest.Start(t, network, parttest.Addr(1), nodetest.Seeds(parttest.Addr(0)), nodetest.WithPadding(5000))
				if test.sendAfter != never {
					time.Sleep(test.sendAfter)
					assert.Must(t, newcomer.Send(t.Context(), nodes[0].Self().ID, nil))
					assert.AtMost(t, "the time until the message is delivered", time.Since(began), test.listedAfter+time.Second/2)
				}
				up := <-events
				assert.Equal(t, "the first event", up.Kind, selkie.EventUp)
				assert.Equal(t, "its time", up.Time.Sub(began).Round(100*time.Millisecond), test.listedAfter)
			})
		})
	}
}

func TestJoinFindsASeedThatIsHeldBack(t *testing.T) {
	t.Parallel()
	nodetest.OnLAN(t, 1, func(t *testing.T, network *mem.Network, _ []*selkie.Node) {
		network.Change(func(n *mem.Network) { n.CutStream = everyPath })
		newcomer := nodetest.Start(t, network, parttest.Addr(1))
		ctx, cancel := context.WithTimeout(t.Context(), time.Second/2)
		defer cancel()
		assert.Must(t, newcomer.Join(ctx, parttest.Addr(0)))
	}, nodetest.WithPadding(5000))
}

// Members that introduce themselves to a newcomer get a feed too, as a seed's caller does. The
// newcomer has copied their tags from its seed, so they must not send them again.
func TestOnlyNewcomersSendTagsUnasked(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := nodetest.NewSimulatedLAN()
		const size = 30
		for i := range size {
			nodetest.Start(t, network, parttest.Addr(i), nodetest.Seeds(parttest.Addr(0)), named(fmt.Sprint("cache-", i)))
		}
		time.Sleep(20 * time.Second)

		// Nobody asks a member without a name and tags for them.
		newcomer := nodetest.Start(t, network, parttest.Addr(size), nodetest.Seeds(parttest.Addr(1)))
		time.Sleep(5 * time.Second)
		assert.Equal(t, "the names that the newcomer knows", numNamed(newcomer), size)
		if got := newcomer.Stats().Protocol.Received[swim.MessageState]; got > 2 {
			t.Errorf("the newcomer got %d datagrams with tags, and needs at most those of its seed", got)
		}
	})
}

func TestJoinThatRunsOutOfTimeListsItsSeed(t *testing.T) {
	t.Parallel()
	for deadline, want := range map[time.Duration]int{500 * time.Millisecond: 2, 2 * time.Second: 4} {
		nodetest.OnSimulatedLAN(t, 3, func(t *testing.T, network *simnet.Network, _ []*selkie.Node) {
			// The tags are too large for a packet.
			nodetest.Cut(network, simnet.TCP, nodetest.Around(parttest.Addr(9)))
			n := nodetest.Start(t, network, parttest.Addr(9), nodetest.Seeds())
			ctx, cancel := context.WithTimeout(t.Context(), deadline)
			defer cancel()
			assert.Must(t, n.Join(ctx, parttest.Addr(0)))
			nodetest.WantState(t, n, parttest.Addr(0), selkie.Alive)
			nodetest.WantStates(t, n, selkie.Alive, want)
		}, nodetest.WithPadding(2500))
	}
}
