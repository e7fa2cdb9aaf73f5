package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/repeat/replay"
)

// planOfTen returns a runner for a test with ten steps. The function decides whether it fails,
// given the steps taken.
func planOfTen(fails func(t trial, takes func(step int) bool) bool) runner {
	return func(_ context.Context, t trial) (result, error) {
		takes := func(step int) bool {
			return t.steps == "" || slices.Contains(strings.Split(t.steps, ","), fmt.Sprint(step))
		}
		r := result{trial: t}
		for i := range 10 {
			if takes(i) {
				r.output += fmt.Sprintln(replay.Step{Number: i, Name: "write"})
			}
		}
		if fails(t, takes) {
			r.failure = "exit status 1"
		}
		return r, nil
	}
}

// check runs a command line, and returns what it prints.
func check(t *testing.T, line string, run runner, wantFailures int) string {
	t.Helper()
	o, err := parseOptions(strings.Fields(line), io.Discard)
	assert.Must(t, err)
	var out strings.Builder
	c := checker{options: o, run: run, out: &out}
	failures, err := c.checkSeeds(t.Context())
	assert.Must(t, err)
	assert.Equal(t, "failures", failures, wantFailures)
	return out.String()
}

func TestFailurePrintsCommandsThatReplayItAndItsShrunkPlan(t *testing.T) {
	run := planOfTen(func(t trial, takes func(int) bool) bool {
		return t.seed == 12 && t.schedule == 2 && takes(3) && takes(8)
	})
	const shrunk = "-first 12 -schedule 2 -steps 3,8 -bugs list.txt ./p -seed {}"
	wantParts(t, check(t, "-first 10 -seeds 5 -schedules 4 -bugs list.txt ./p -seed {}", run, 1),
		"repeat -first 12 -schedule 2 -bugs list.txt ./p -seed {}\n", "1 of 5 seeds failed", "still fails with 2 of 10 steps", "repeat "+shrunk+"\n")
	wantParts(t, check(t, shrunk, run, 1), "repeat "+shrunk+"\n")
}

func TestSeedWhoseOutputVariesFails(t *testing.T) {
	runs := 0
	run := func(_ context.Context, t trial) (result, error) {
		runs++
		r := result{trial: t, output: fmt.Sprintf("main.f(0xc00001234%d)\nhash 0", runs)}
		if t.seed == 2 {
			r.output += fmt.Sprint(runs)
		}
		return r, nil
	}
	wantParts(t, check(t, "-seeds 3 -times 2 -jobs 1 ./p", run, 1),
		"Seed 2 does not repeat. Line 2 ", "hash 03\n\thash 04", "repeat -first 2 -times 2 ./p\n", "2 of 3 seeds had the same output 2 times")
}

func TestFailfastStartsNoSeedAfterAFailure(t *testing.T) {
	run := planOfTen(func(t trial, _ func(int) bool) bool { return t.seed >= 3 })
	out := check(t, "-seeds 9 -jobs 1 -failfast -shrink=false ./p", run, 1)
	if !strings.HasSuffix(out, "1 of 3 seeds failed.\n") {
		t.Errorf("the output is:\n%s", out)
	}
}

func TestErrorOfARunIsNotCountedAsAFailedSeed(t *testing.T) {
	broken := errors.New("the binary is gone")
	c := checker{options: options{seeds: 5, schedules: 1, jobs: 2}, out: io.Discard}
	c.run = func(context.Context, trial) (result, error) { return result{}, broken }
	failures, err := c.checkSeeds(t.Context())
	assert.WantError(t, "checkSeeds", err, broken)
	assert.Equal(t, "failures", failures, 0)
}

func TestStepThatThePlanLacksIsAnErrorAndNoSuccess(t *testing.T) {
	o, err := parseOptions(strings.Fields("-steps 3,99 ./p"), io.Discard)
	assert.Must(t, err)
	c := checker{options: o, run: planOfTen(func(trial, func(int) bool) bool { return false }), out: io.Discard}
	_, err = c.checkSeeds(t.Context())
	wantParts(t, fmt.Sprint(err), "the steps 3, and not 3,99")
}

func TestCommandLineThatWouldRunNothingIsRefused(t *testing.T) {
	for _, line := range []string{
		"", "-seeds 0 ./p", "-schedules 0 ./p", "-times 0 ./p", "-jobs 0 ./p",
		"-first 0 ./p", "example.com/p", "-steps 1-3 ./p", "./p -plant 7",
	} {
		_, err := parseOptions(strings.Fields(line), io.Discard)
		if err == nil {
			t.Errorf("%q is accepted", line)
		}
	}
}
