package main

import (
	"context"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/selkie-go/selkie/internal/dev/repeat/replay"
)

// A checker runs the seeds of a command line, and prints what comes of them.
type checker struct {
	options
	run runner

	mu       sync.Mutex // guards the following
	out      io.Writer
	started  uint64
	finished int
	repeated int      // how many of the finished seeds always had the same output
	failures []result // in the order of their ends
}

// checkSeeds returns the number of seeds that have failed or did not repeat.
func (c *checker) checkSeeds(ctx context.Context) (int, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var workers sync.WaitGroup
	for range c.jobs {
		workers.Go(func() {
			err := c.work(ctx)
			if err != nil {
				cancel(err)
			}
		})
	}
	workers.Wait()
	if c.times > 1 {
		fmt.Fprintf(c.out, "%d of %d seeds had the same output %d times.\n", c.repeated, c.finished, c.times)
	}
	fmt.Fprintf(c.out, "%d of %d seeds failed.\n", len(c.failures), c.finished)
	if ctx.Err() != nil {
		return len(c.failures), context.Cause(ctx)
	}
	return len(c.failures), c.shrinkFirstFailure(ctx)
}

// work checks seeds until none is left.
func (c *checker) work(ctx context.Context) error {
	for {
		seed, ok := c.nextSeed()
		if !ok {
			return nil
		}
		r, err := c.run.untilFailure(ctx, trial{seed, c.schedule, c.steps}, c.schedules)
		if err != nil {
			return err
		}
		if r.failure == "" && r.steps != "" && replay.Select(replay.StepsIn(r.output)) != r.steps {
			return fmt.Errorf("seed %d has taken the steps %s, and not %s", seed, replay.Select(replay.StepsIn(r.output)), r.steps)
		}
		difference, err := c.runAgain(ctx, r)
		if err != nil {
			return err
		}
		c.record(r, difference)
	}
}

func (c *checker) nextSeed() (uint64, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.started == c.seeds || c.failsFast && len(c.failures) > 0 {
		return 0, false
	}
	c.started++
	return c.first + c.started - 1, true
}

// untilFailure runs a trial with a number of consecutive schedules. It returns the first failure,
// or else the last result.
func (run runner) untilFailure(ctx context.Context, t trial, schedules uint64) (r result, err error) {
	for range schedules {
		r, err = run(ctx, t)
		if err != nil || r.failure != "" {
			break
		}
		t.schedule++
	}
	return r, err
}

// runAgain repeats a trial as often as -times asks for, and describes the first difference, if
// there is one.
func (c *checker) runAgain(ctx context.Context, first result) (string, error) {
	for range c.times - 1 {
		again, err := c.run(ctx, first.trial)
		if err != nil {
			return "", err
		}
		if difference := compare(first, again); difference != "" {
			return difference, nil
		}
	}
	return "", nil
}

// address matches the pointers in a stack trace, which differ between equal runs.
var address = regexp.MustCompile(`\b0x[0-9a-f]{9,12}\b`)

// compare describes the first line in which two results differ. It returns the empty string if they
// are the same.
func compare(a, b result) string {
	lines := func(r result) []string {
		return append(strings.Split(address.ReplaceAllString(r.output, "0x?"), "\n"), "(end) "+r.failure)
	}
	first, second := lines(a), lines(b)
	for i := range min(len(first), len(second)) {
		if first[i] != second[i] {
			return fmt.Sprintf("Line %d of its output differs between two runs:\n\t%s\n\t%s", i+1, first[i], second[i])
		}
	}
	return ""
}

// record counts a seed, and prints what a reader needs to know about it.
func (c *checker) record(r result, difference string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.finished++
	switch {
	case difference != "":
		c.failures = append(c.failures, result{trial: r.trial}) // It cannot be shrunk, so it needs no output.
		if r.failure != "" || c.isVerbose {
			fmt.Fprint(c.out, r.output)
		}
		fmt.Fprintf(c.out, "Seed %d does not repeat. %s\nTry it again with:\n\t%s\n", r.seed, difference, c.command(r.trial, "-times", fmt.Sprint(c.times)))
		return
	case r.failure != "":
		c.failures = append(c.failures, r)
		fmt.Fprintf(c.out, "%sSeed %d fails (%s). Replay it with:\n\t%s\n", r.output, r.seed, r.failure, c.command(r.trial))
	case c.isVerbose:
		fmt.Fprintf(c.out, "%sSeed %d passes.\n", r.output, r.seed)
	}
	c.repeated++
}

// shrinkFirstFailure prints a smaller form of the first failure that has steps, unless the steps
// were chosen already. A timeout is not shrunk, because any plan ends in time once it is short
// enough.
func (c *checker) shrinkFirstFailure(ctx context.Context) error {
	i := slices.IndexFunc(c.failures, func(r result) bool { return len(replay.StepsIn(r.output)) > 0 && !r.isLate })
	if i < 0 || !c.shrinks || c.steps != "" {
		return nil
	}
	failure := c.failures[i]
	fmt.Fprintf(c.out, "Shrinking seed %d.\n", failure.seed)
	shrunk, err := shrink(ctx, c.run, failure, max(c.schedules, shrinkSchedules))
	if err != nil {
		return err
	}
	steps := replay.StepsIn(shrunk.output)
	fmt.Fprintf(c.out, "%sSeed %d still fails with %d of %d steps.\n", shrunk.output, shrunk.seed, len(steps), len(replay.StepsIn(failure.output)))
	for _, s := range steps {
		fmt.Fprintf(c.out, "\t%v\n", s)
	}
	fmt.Fprintf(c.out, "Replay these with:\n\t%s\n", c.command(shrunk.trial))
	return nil
}

// command returns the command line that runs a trial, with some more flags.
func (c *checker) command(t trial, flags ...string) string {
	args := append([]string{"-first", fmt.Sprint(t.seed)}, flags...)
	if t.schedule != 0 {
		args = append(args, "-schedule", fmt.Sprint(t.schedule))
	}
	if t.steps != "" {
		args = append(args, "-steps", t.steps)
	}
	if c.timeout != defaultTimeout {
		args = append(args, "-timeout", c.timeout.String())
	}
	if c.optimizes {
		args = append(args, "-optimize")
	}
	if c.bugs != "" {
		args = append(args, "-bugs", c.bugs)
	}
	return replay.Command(slices.Concat(args, []string{c.pkg}, c.testArgs)...)
}
