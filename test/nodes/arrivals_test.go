package nodes

import (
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
	"github.com/selkie-go/selkie/swim"
)

var starts = flag.Int("starts", long.Pick(2, 6), "how many clusters TestMembersArriveWithTheirTags starts")

// Clusters of 10 to 50 nodes start one after the other, on a network without loss.
func TestMembersArriveWithTheirTags(t *testing.T) {
	t.Parallel()
	for i := range *starts {
		size := 10 + (12+7*i)%41
		pause := []time.Duration{50, 10, 100, 0, 25}[i%5] * time.Millisecond
		seeds := 1 + (i+1)%3
		t.Run(fmt.Sprint(size, " nodes, ", pause, " apart, ", seeds, " seeds"), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { startAndWantTags(t, size, seeds, pause, "web") })
		})
	}
}

func TestLargeTagsReachEverySeedInTime(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { startAndWantTags(t, 22, 3, 50*time.Millisecond, strings.Repeat("w", 2500)) })
}

func startAndWantTags(t *testing.T, size, seeds int, pause time.Duration, role string) {
	network := nodetest.NewSimulatedLAN()
	addrs := []string{parttest.Addr(0), parttest.Addr(1), parttest.Addr(2)}
	var recorders []*nodetest.Recorder
	for i := range size {
		n := nodetest.Start(t, network, parttest.Addr(i), nodetest.Seeds(addrs[:seeds]...), func(c *selkie.Config) {
			c.Tags = map[string]string{"role": role}
		})
		recorders = append(recorders, nodetest.Record(t, n))
		time.Sleep(pause)
	}
	time.Sleep(5 * time.Second)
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
