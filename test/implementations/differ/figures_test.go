package differ

import (
	"flag"
	"slices"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/long"
)

var runs = flag.Int("runs", 3, "how often the tests of figures run their plan")

// measured returns the sorted values of a measure in the runs of a plan with one step.
func measured(t *testing.T, members int, settings []setting, s step, k kind, m measure) (values []int64) {
	t.Helper()
	s.load = idle
	p := plan{members: members, settings: settings, link: link{latency: ms}, steps: []step{{fault: forming, load: idle}, s}}
	for range *runs {
		o, err := run(t, p, k, nil)
		if err != nil || len(o) < 2 {
			t.Fatal(o, err)
		}
		values = append(values, o[1][m])
	}
	slices.Sort(values)
	return values
}

func TestFigureOfClustersThatMergeThroughAReusedAddress(t *testing.T) {
	long.Only(t)
	for _, after := range []time.Duration{0, 10 * time.Second} {
		merged := map[kind]int64{}
		for _, k := range []kind{selkie, original} {
			for _, n := range measured(t, 4, dskit, step{fault: reuse, victims: 1, lasts: after}, k, mergedClusters) {
				merged[k] += n
			}
		}
		if t.Logf("%v after the crash, in %d runs: %v", after, *runs, merged); merged[selkie] > 0 {
			t.Fail()
		}
	}
}

func TestFigureOfTheLastOfThreeThatFindsItIsAlone(t *testing.T) {
	for _, k := range []kind{selkie, original} {
		took := measured(t, 3, nil, step{fault: machineCrash, victims: 2}, k, lateDeath)
		median, longest := time.Duration(took[len(took)/2]), time.Duration(took[len(took)-1])
		if t.Logf("%s: median %v, at most %v", k, median, longest); k == selkie && longest > 9*time.Second {
			t.Fail()
		}
	}
}
