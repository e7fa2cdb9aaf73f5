package detection

import (
	"flag"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/simnet"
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
		defer time.Sleep(3 * time.Minute) // The last connections time out.
		random := rand.New(rand.NewPCG(seed, 0))
		within := func(d time.Duration) time.Duration { return time.Duration(random.Int64N(int64(d))) }
		network := simnet.New(seed, simnet.Conditions{Latency: 250 * time.Microsecond})
		victim := addrOf(1 + random.IntN(*size-1))

		var mu sync.Mutex
		declared := make(map[netip.AddrPort]time.Time)
		var members []member
		for i := range *size {
			observer := addrOf(i)
			m := l.start(t, network.Host(observer).Listen(), func(down netip.AddrPort) {
				mu.Lock()
				defer mu.Unlock()
				if down == victim && observer != victim && declared[observer].IsZero() {
					declared[observer] = time.Now()
				}
			})
			defer m.stop()
			members = append(members, m)
			time.Sleep(within(2 * time.Second)) // The timers of the members must be out of step.
		}
		for slices.ContainsFunc(members, func(m member) bool { return m.count() < *size }) {
			time.Sleep(time.Second)
		}
		time.Sleep(10*time.Second + within(10*time.Second))

		began := time.Now()
		network.Change(func(c *simnet.Conditions) {
			c.Cut = simnet.Cutting(simnet.UDP|simnet.TCP, func(from, to netip.AddrPort) bool {
				return time.Since(began) < lasts && (from == victim || to == victim)
			})
		})
		time.Sleep(lasts + 10*time.Second)
		mu.Lock()
		defer mu.Unlock()
		for at := range maps.Values(declared) {
			verdicts = append(verdicts, at.Sub(began))
		}
	})
	return verdicts
}
