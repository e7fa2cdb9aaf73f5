package detection

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/simnet"
)

// A partialCut breaks the links between some members, while at least one still reaches all others.
type partialCut struct {
	name      string
	separates func(a, b int) bool
}

var partialCuts = []partialCut{
	{"One member bridges two halves", func(a, b int) bool { return min(a, b) > 0 && a%2 != b%2 }},
	{"One member has a single link left", func(a, b int) bool { return min(a, b) == 0 && max(a, b) > 1 }},
	{"Two of three zones are cut apart", func(a, b int) bool { return a%3+b%3 == 1 }},
}

// This only measures. The simulator and test/nodes check what rules 3.14 and 4.17 promise.
func TestFigureOfPartialFailures(t *testing.T) {
	long.Only(t)
	cuts := partialCuts[:1]
	sizes := []int{6}
	lasts := time.Minute
	if *full {
		cuts = partialCuts
		sizes = []int{10, 30}
		lasts = 5 * time.Minute
	}
	var table strings.Builder
	table.WriteString("| Cut | Members |")
	for _, l := range libraries {
		fmt.Fprintf(&table, " %s: down | %[1]s: bytes |", l.name)
	}
	for _, cut := range cuts {
		for _, size := range sizes {
			fmt.Fprintf(&table, "\n| %s | %d |", cut.name, size)
			for _, l := range libraries {
				mistakes := make([]int, *runs)
				rates := make([]int, *runs)
				for i := range *runs {
					mistakes[i], rates[i] = cut.measure(t, l, uint64(i), size, lasts)
				}
				slices.Sort(mistakes)
				slices.Sort(rates)
				fmt.Fprintf(&table, " %d / %d | %d |", mistakes[*runs/2], slices.Max(mistakes), rates[*runs/2])
			}
		}
	}
	t.Logf("false verdicts in %v (median / worst), and bytes per member and second (median):\n%s", lasts, &table)
}

// measure keeps the cut in a settled cluster whose members get their roles at random. It returns
// the number of verdicts, all of which are false, and the bytes that a member sends per second.
func (p partialCut) measure(t *testing.T, l library, seed uint64, size int, lasts time.Duration) (mistakes, rate int) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(seed)
		defer c.stop()
		c.start(t, l, size)
		time.Sleep(time.Duration(2*size) * time.Second) // All members probe each other meanwhile.

		roles := make(map[netip.AddrPort]int)
		for i, role := range c.random.Perm(size) {
			roles[addrOf(i)] = role
		}
		before := c.network.Sent()
		c.network.Change(func(conditions *simnet.Conditions) {
			conditions.Cut = simnet.Cutting(simnet.UDP|simnet.TCP, func(from, to netip.AddrPort) bool {
				return p.separates(roles[from], roles[to])
			})
		})
		time.Sleep(lasts)
		mistakes = c.countVerdicts()
		rate = c.network.Sent().Since(before).Bytes() / size / int(lasts.Seconds())
	})
	return mistakes, rate
}
