package probe

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
)

var isPrinting = flag.Bool("print", false, "measure all conditions, and print each figure as a line of JSON instead of checking it")

// A figure is one cell of the table. The command everyday decodes it into its type of the same
// name.
type figure struct {
	Title     string
	Unit      string // empty for a count
	Condition string // the row, such as a network
	Size      string // the column, such as "5 members"

	Value  float64
	Limit  float64 // what is possible at best
	Bound  float64 // which Value must not exceed, or noBound
	Margin float64 // by how much Value may exceed that of a release; 0 if they are not compared
}

// report prints the figure for the command everyday, or checks its bound.
func (f figure) report(t *testing.T) {
	t.Helper()
	if *isPrinting {
		assert.Must(t, json.NewEncoder(os.Stdout).Encode(f))
	} else if f.Bound != noBound && f.Value > f.Bound {
		t.Errorf("%s: %.2f %s, want at most %.2f", f.Title, f.Value, f.Unit, f.Bound)
	}
}

const noBound = -1

func boundIf(applies bool, bound time.Duration) time.Duration {
	if !applies {
		return noBound
	}
	return bound
}

func (c *cluster) add(f figure) {
	f.Condition = c.network.String()
	f.Size = fmt.Sprint(len(c.members), " members")
	c.figures = append(c.figures, f)
}

func (c *cluster) addTime(title string, value, limit, bound time.Duration) {
	inMillis := func(d time.Duration) float64 { return float64(d) / float64(ms) }
	f := figure{Title: title, Unit: "ms", Value: inMillis(value), Limit: inMillis(limit), Bound: inMillis(bound)}
	if bound == noBound {
		f.Bound = noBound
	}
	c.add(f)
}

func percentile(all []time.Duration, p int) time.Duration {
	return slices.Sorted(slices.Values(all))[len(all)*p/100]
}

// measure runs all workloads in one condition, and prints or checks their figures.
func measure(t *testing.T, n network, size int) {
	t.Run(fmt.Sprintf("%d members, %v", size, n), func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			c := startCluster(t, n, size)
			c.measureWrites()
			c.measureOrder()
			c.measureOccasionalUse()
			c.measureRequests()
			if size == sizes[0] {
				c.figures = append(c.figures, measureCopy(t, n, size))
			}
			for _, f := range c.figures {
				f.report(t)
			}
		})
		synctest.Test(t, func(t *testing.T) {
			c := startCluster(t, n, size)
			c.measureLongerPaths()
			for _, f := range c.figures {
				f.report(t)
			}
		})
	})
}

// TestEverydayConditions checks the bounds for a sample of the conditions, or prints the figures of
// all.
func TestEverydayConditions(t *testing.T) {
	for _, size := range sizes {
		for _, n := range networks {
			if *isPrinting || isInSample(n, size) {
				measure(t, n, size)
			}
		}
	}
}

// isInSample chooses conditions that have bounds and take little real time.
func isInSample(n network, size int) bool {
	return size == 5 && !n.isTLS && (long.Enabled() || n == networks[0])
}

func TestEverydayConditionsOfLargeClusters(t *testing.T) {
	long.Only(t)
	for _, n := range networks {
		if n.isPlain() && (n.roundTrip == ms || n.roundTrip == 150*ms) {
			measure(t, n, 50)
		}
	}
	measure(t, network{zones: 3, roundTrip: 100 * ms}, 200)
}

// sleep passes virtual time.
func sleep(d time.Duration) { time.Sleep(d) }
