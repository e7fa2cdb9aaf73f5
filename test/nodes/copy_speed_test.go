package nodes

import (
	"net/netip"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/simnet"
)

// These tests count the virtual time and the bytes of a newcomer's copy of the maps.

// A copyTrial is a member with entries of 30 kB, and the path over which newcomers copy them.
type copyTrial struct {
	entries, newcomers int
	roundTrip          time.Duration
	loss               float64
	source             simnet.Resources
}

const copiedValueSize = 30_000

// run returns how long the copies take, and how many bytes all members send meanwhile.
func (c copyTrial) run(t *testing.T, seed uint64) (took time.Duration, bytes int) {
	synctest.Test(t, func(t *testing.T) {
		network := simnet.New(seed, simnet.Conditions{Latency: c.roundTrip / 2})
		start := func(i int) *selkie.Node {
			return nodetest.Start(t, network, parttest.Addr(i), nodetest.Seeds(parttest.Addr(0)))
		}
		files := start(0).Map("files")
		time.Sleep(15 * time.Second)
		for i := range c.entries {
			for files.Set(strconv.Itoa(i), make([]byte, copiedValueSize)) != nil { // The rate of writes is limited.
				time.Sleep(time.Second)
			}
		}
		time.Sleep(10 * time.Second)
		network.Change(func(n *simnet.Conditions) { n.DatagramLoss, n.SegmentLoss = c.loss, c.loss })
		network.Host(netip.MustParseAddrPort(parttest.Addr(0))).Limit(c.source)

		began, before := time.Now(), network.Sent()
		var newcomers []*selkie.Node
		for i := range c.newcomers {
			newcomers = append(newcomers, start(1+i))
		}
		for _, n := range newcomers {
			for n.Maps()["files"] < c.entries && time.Since(began) < 20*time.Minute {
				time.Sleep(time.Second)
			}
		}
		took, bytes = time.Since(began), network.Sent().Since(before).Bytes()
	})
	return took, bytes
}

// medians returns the medians of five runs, because a few losses can change a single one.
func (c copyTrial) medians(t *testing.T) (took time.Duration, bytes int) {
	times, sizes := make([]time.Duration, 5), make([]int, 5)
	for i := range times {
		times[i], sizes[i] = c.run(t, uint64(1+i))
	}
	slices.Sort(times)
	slices.Sort(sizes)
	t.Logf("the copies took %v, and %v bytes", times, sizes)
	return times[2], sizes[2]
}

// Rule W13. Headers and lost segments alone make 32.5 MB of it.
func TestANewMemberCopies30MBOverALossyPathWithinTwoMinutes(t *testing.T) {
	t.Parallel()
	long.Only(t)
	took, bytes := copyTrial{entries: 1000, newcomers: 1, roundTrip: 150 * time.Millisecond, loss: 0.05}.medians(t)
	assert.AtMost(t, "the time of the copy", took, 2*time.Minute)
	assert.AtMost(t, "the bytes of the copy", bytes, 36_000_000)
}

// Rule W14. These copies take several repairs, each of which runs out of time with a call open.
func TestCopiesThroughANarrowUploadAreSentOnce(t *testing.T) {
	t.Parallel()
	long.Only(t)
	for _, c := range []struct{ kilobits, newcomers, entries int }{{256, 1, 200}, {2000, 4, 300}} {
		trial := copyTrial{entries: c.entries, newcomers: c.newcomers, roundTrip: 40 * time.Millisecond, source: kilobits(c.kilobits)}
		took, bytes := trial.run(t, 1)
		needed := c.newcomers * c.entries * copiedValueSize
		least := time.Duration(needed/(c.kilobits*simnet.Kilobit)) * time.Second
		assert.AtMost(t, "the time of the copies", took, least*11/10)
		assert.AtMost(t, "the bytes of the copies", bytes, needed*11/10)
	}
}
