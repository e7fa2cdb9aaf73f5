package detection

import (
	"flag"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/simnet"
)

var (
	runs = flag.Int("runs", long.Pick(1, 5), "the number of samples for each library")
	size = flag.Int("size", 5, "the number of members")
)

func TestFigureOfADeadMachine(t *testing.T) {
	for _, l := range libraries {
		var times []time.Duration
		for seed := range uint64(*runs) {
			verdicts := cutOff(t, l, seed, time.Minute)
			if len(verdicts) != *size-1 {
				t.Fatalf("%s, seed %d: only %d members have declared the victim down", l.name, seed, len(verdicts))
			}
			times = append(times, slices.Max(verdicts))
		}
		slices.Sort(times)
		t.Logf("%s: all have declared it down after %.1f s in the median, and %.1f s at the 99th percentile",
			l.name, times[len(times)/2].Seconds(), times[len(times)*99/100].Seconds())
	}
}

// The cut is shorter than selkie's default LongestPause.
func TestFigureOfACutOfFourSeconds(t *testing.T) {
	for _, l := range libraries {
		deaths := 0
		for seed := range uint64(*runs) {
			if len(cutOff(t, l, seed, 4*time.Second)) > 0 {
				deaths++
			}
		}
		t.Logf("%s: the member was declared down in %d of %d runs", l.name, deaths, *runs)
		if l.name == "selkie" {
			assert.Equal(t, "the runs with a verdict", deaths, 0)
		}
	}
}

// cutOff starts a cluster, and drops all packets of one member for a time. It returns after how
// long each other member first declared that one down, if it did.
func cutOff(t *testing.T, l library, seed uint64, lasts time.Duration) (verdicts []time.Duration) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(seed)
		defer c.stop()
		victim := addrOf(1 + c.random.IntN(*size-1))
		c.start(t, l, *size)

		began := time.Now()
		c.network.Change(func(conditions *simnet.Conditions) {
			conditions.Cut = simnet.Cutting(simnet.UDP|simnet.TCP, func(from, to netip.AddrPort) bool {
				return time.Since(began) < lasts && (from == victim || to == victim)
			})
		})
		time.Sleep(lasts + 10*time.Second)
		verdicts = c.timesOf(began, func(v verdict) bool { return v.about == victim && v.by != victim })
	})
	return verdicts
}
