package differ

import (
	"flag"
	"fmt"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/long"
)

var (
	oneSeed   = flag.Uint64("seed", 0, "run this seed only")
	first     = flag.Uint64("first", 1, "the first of -seeds")
	seeds     = flag.Uint64("seeds", 0, "run so many seeds in place of the fixed ones")
	shrink    = flag.Bool("shrink", false, "remove from a plan all that its first difference does not need")
	datagrams = flag.Bool("datagrams", false, "with -trace, print datagrams too")
	traced    = flag.String("trace", "", "with -v, print the events of one run of this kind (original, selkie or mixed), and judge nothing")
)

// fixedSeeds are cheap, and the last four have found faults: a Leave that overran its timeout, a
// Join that failed with slow delegates, merged clusters, and overlapping calls of UpdateNode that
// failed. A change of draw needs others.
var fixedSeeds = []uint64{1, 2, 3, 4, 5, 6, 7, 8, 15, 16, 22, 23}

func chosenSeeds() (all []uint64) {
	switch {
	case *oneSeed > 0:
		return []uint64{*oneSeed}
	case *seeds == 0:
		return fixedSeeds
	}
	for i := range *seeds {
		all = append(all, *first+i)
	}
	return all
}

func TestSeedsShowNothingWorseThanTheOriginal(t *testing.T) {
	if *oneSeed == 0 && *seeds == 0 {
		long.Only(t)
	}
	for _, seed := range chosenSeeds() {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			p := draw(seed)
			if *traced != "" {
				o, err := run(t, p, kind(*traced), t.Logf)
				t.Skipf("%v\n%v, error %v", p, o, err)
			}
			differences := p.differences(t, p.suspicions())
			if len(differences) == 0 {
				return
			}
			t.Errorf("-seed %d:\n%v", seed, p)
			for _, d := range differences {
				t.Error(d)
			}
			if *shrink {
				small, d := p.shrunk(t, differences[0])
				t.Errorf("shrunk:\n%v\n%v", small, d)
			}
		})
	}
}

func (p plan) differences(t *testing.T, open []suspicion) []suspicion {
	differences, err := judge(open, p.pace(), func(k kind) (outcome, error) { return run(t, p, k, nil) })
	if err != nil {
		t.Fatalf("%v\n%v", err, p)
	}
	return differences
}

// shrunk returns a simpler plan with the same difference.
func (p plan) shrunk(t *testing.T, d suspicion) (plan, suspicion) {
	p.steps = p.steps[:d.step+1]
	for _, simplify := range p.simplifications() {
		simpler := p
		if simplify(&simpler); simpler.String() == p.String() {
			continue
		}
		if found := simpler.differences(t, []suspicion{{kind: d.kind, step: d.step, measure: d.measure, grace: simpler.grace(d.kind, d.step, d.measure), score: proven / 4}}); len(found) > 0 {
			p, d = simpler, found[0]
		}
	}
	return p, d
}
