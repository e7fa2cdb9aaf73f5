package main

import (
	"context"
	"slices"

	"github.com/selkie-go/selkie/internal/dev/repeat/replay"
)

// shrinkSchedules is the least number of schedules that a smaller plan gets. Dropping any step
// changes the order of the goroutines, so a step is not known to matter just because one run passes
// without it.
const shrinkSchedules = 3

// shrink drops steps from a failed run, first many at a time and then single ones, until the test
// passes without any one of those that are left. Every failure counts, even if its message differs
// from the first one.
func shrink(ctx context.Context, run runner, failure result, schedules uint64) (result, error) {
	steps := replay.StepsIn(failure.output)
	passing := make(map[string]bool)
	for size := len(steps); size > 0; {
		before := len(steps)
		for start := 0; start < len(steps); {
			rest := slices.Concat(steps[:start], steps[min(start+size, len(steps)):])
			smaller := trial{failure.seed, failure.schedule, replay.Select(rest)}
			if passing[smaller.steps] {
				start += size
				continue
			}
			r, err := run.untilFailure(ctx, smaller, schedules)
			if err != nil {
				return failure, err
			}
			if r.failure == "" {
				passing[smaller.steps] = true
			} else {
				failure, steps = r, rest
			}
		}
		// A step may have been needed only for one that was dropped later, so single steps are
		// tried until none goes.
		if size > 1 || len(steps) == before {
			size /= 2
		}
	}
	return failure, nil
}
