package differ

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// One run is noise, so a suspicion has a score over pairs of runs. It is dropped at 0, and is a
// difference at proven. If both sides are alike, a pair is as often better as worse. The score then
// gets there with a probability below 1.618^-16, or 1 in 2,000, even if no pair is within the
// margin; if half are, below 1 in 10^8.
const (
	worse     = 2  // ours is worse than the original by more than the margin
	better    = -4 // the reverse
	alike     = -1
	proven    = 32
	mostPairs = 80
)

// A suspicion is that a kind of cluster is worse than the original in one measure of one step.
type suspicion struct {
	kind    kind
	step    int
	measure measure
	grace   int64

	score        int
	ours, theirs []int64
}

func (s *suspicion) weigh(ours, theirs outcome, p pace) {
	if s.step >= min(len(ours), len(theirs)) {
		s.score += alike
		return
	}
	a, b := ours[s.step][s.measure], theirs[s.step][s.measure]
	s.ours, s.theirs = append(s.ours, a), append(s.theirs, b)
	switch {
	case s.measure.exceeds(a-s.grace, b, p):
		s.score += worse
	case s.measure.exceeds(b, a, p):
		s.score += better
	default:
		s.score += alike
	}
}

func (s suspicion) String() string {
	spread := func(values []int64) string {
		v := slices.Sorted(slices.Values(values))
		return fmt.Sprintf("%s (%s to %s)", s.measure.format(v[len(v)/2]), s.measure.format(v[0]), s.measure.format(v[len(v)-1]))
	}
	return fmt.Sprintf("step %d, %s: %s %s, original %s, in %d runs", s.step, s.measure, s.kind, spread(s.ours), spread(s.theirs), len(s.ours))
}

// suspicions returns all that a plan can show.
func (p plan) suspicions() (all []suspicion) {
	for _, k := range []kind{selkie, mixed} {
		for i := range p.steps {
			for _, m := range slices.Concat(counts, durations) {
				all = append(all, suspicion{kind: k, step: i, measure: m, grace: p.grace(k, i, m)})
			}
		}
	}
	return all
}

// judge repeats runs until each suspicion is dropped or some are proven, and returns these.
func judge(open []suspicion, p pace, run func(kind) (outcome, error)) (differences []suspicion, err error) {
	for pair := 0; pair < mostPairs && len(open) > 0 && len(differences) == 0; pair++ {
		outcomes := map[kind]outcome{}
		var still []suspicion
		for _, s := range open {
			for _, k := range []kind{original, s.kind} {
				if outcomes[k] == nil {
					if outcomes[k], err = run(k); err != nil {
						return nil, err
					}
				}
			}
			switch s.weigh(outcomes[s.kind], outcomes[original], p); {
			case s.score >= proven:
				differences = append(differences, s)
			case s.score > 0:
				still = append(still, s)
			}
		}
		open = still
	}
	return differences, nil
}

// convictions returns how often in some trials ours is found worse, if a member dies with a chance
// in each run.
func convictions(trials int, ours, theirs float64) (n int) {
	r := rand.New(rand.NewPCG(1, 1))
	chance := map[kind]float64{selkie: ours, original: theirs}
	for range trials {
		found, _ := judge([]suspicion{{kind: selkie, measure: falseDeaths}}, pace{time.Second, time.Second}, func(k kind) (outcome, error) {
			if r.Float64() < chance[k] {
				return outcome{{falseDeaths: 1}}, nil
			}
			return outcome{{}}, nil
		})
		n += len(found)
	}
	return n
}

func TestNoiseIsNoDifference(t *testing.T) {
	if n := convictions(20_000, 0.5, 0.5); n > 0 {
		t.Error(n, "differences between equals")
	}
}

func TestFaultInMostRunsIsADifference(t *testing.T) {
	if n := convictions(100, 0.9, 0.05); n < 70 {
		t.Error("found in", n, "of 100 trials")
	}
}
