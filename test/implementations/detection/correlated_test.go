package detection

import (
	"flag"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

var full = flag.Bool("full", false, "measure all rows of the tables of correlated and partial failures")

// An outage is the loss of some machines of a cluster at the same instant.
type outage struct{ dead, size int }

// outages returns the rows of the table: a third, half and two thirds of each size, and the case of
// a lone survivor.
func outages() []outage {
	if !*full {
		return []outage{{3, 6}}
	}
	return []outage{
		{2, 6}, {3, 6}, {4, 6},
		{3, 10}, {5, 10}, {7, 10},
		{10, 30}, {15, 30}, {20, 30},
		{33, 100}, {50, 100}, {67, 100},
		{2, 3},
	}
}

// samples returns the number of runs for each library. The largest clusters get a fifth as many.
func (o outage) samples() int {
	if o.size >= 100 {
		return (*runs + 4) / 5
	}
	return *runs
}

// Rule 3.13.
func TestFigureOfCorrelatedFailures(t *testing.T) {
	var table strings.Builder
	table.WriteString("| Dead machines | Runs |")
	for _, l := range libraries {
		fmt.Fprintf(&table, " %s |", l.name)
	}
	for _, o := range outages() {
		fmt.Fprintf(&table, "\n| %d of %d | %d |", o.dead, o.size, o.samples())
		for _, l := range libraries {
			var times []time.Duration
			for seed := range uint64(o.samples()) {
				times = append(times, timeToKnow(t, l, seed, o))
			}
			slices.Sort(times)
			fmt.Fprintf(&table, " %.1f / %.1f |", times[len(times)/2].Seconds(), slices.Max(times).Seconds())
		}
	}
	t.Logf("seconds until all survivors have declared all dead machines down, median / worst:\n%s", &table)
}

// timeToKnow starts a cluster, and lets random machines lose power. It returns how long it takes
// until all survivors have declared all of them down.
func timeToKnow(t *testing.T, l library, seed uint64, o outage) (took time.Duration) {
	const limit = 10 * time.Minute
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(seed)
		defer c.stop()
		c.start(t, l, o.size)
		run := fmt.Sprintf("%s, %d of %d, seed %d", l.name, o.dead, o.size, seed)

		began := time.Now()
		isDead := make(map[netip.AddrPort]bool)
		for _, i := range c.random.Perm(o.size)[:o.dead] {
			isDead[addrOf(i)] = true
			c.hosts[i].PowerOff()
		}
		var times []time.Duration
		for len(times) < o.dead*(o.size-o.dead) {
			if time.Since(began) > limit {
				t.Fatalf("%s: the survivors do not know of all dead machines after %v", run, limit)
			}
			time.Sleep(time.Second)
			times = c.timesOf(began, func(v verdict) bool { return !isDead[v.by] && isDead[v.about] })
		}
		took = slices.Max(times)
		if l.name == "selkie" {
			mistakes := c.timesOf(began, func(v verdict) bool { return !isDead[v.by] && !isDead[v.about] })
			assert.Equal(t, run+": verdicts among the survivors", len(mistakes), 0)
		}
	})
	return took
}
