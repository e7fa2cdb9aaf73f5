package main

import (
	"flag"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/repeat/replay"
)

var childSeed = flag.Int("child", 0, "the seed of TestChildFailsForOddSeeds, which other tests start in a process of its own")

func TestChildFailsForOddSeeds(t *testing.T) {
	if *childSeed == 0 {
		t.Skip("other tests start this one")
	}
	t.Logf("seed %s, directory %s.", os.Getenv(replay.SeedVariable), os.Getenv("TMPDIR"))
	for i := range 3 {
		replay.Take(t, i, "wait")
	}
	assert.Equal(t, "remainder", *childSeed%2, 0)
}

func child(t *testing.T, args ...string) testBinary {
	path, err := os.Executable()
	assert.Must(t, err)
	return testBinary{path: path, args: args, scratch: t.TempDir(), timeout: time.Hour}
}

func TestProcessGetsItsSeedItsStepsAndADirectory(t *testing.T) {
	b := child(t, "-test.run", "ChildFails", "-child", "{}")
	for seed, failure := range map[uint64]string{4: "", 7: "exit status 1"} {
		r, err := b.run(t.Context(), trial{seed: seed, steps: "0,2"})
		assert.Must(t, err)
		assert.Equal(t, "failure", r.failure, failure)
		assert.Equal(t, "steps", replay.Select(replay.StepsIn(r.output)), "0,2")
		wantParts(t, r.output, fmt.Sprintf("seed %d, directory $TMPDIR.", seed), ": TestChildFailsForOddSeeds\n")
	}
	left, err := os.ReadDir(b.scratch)
	assert.Must(t, err)
	assert.Equal(t, "directories that are left", len(left), 0)
}

func TestRunWithoutATestIsAnErrorAndNoResult(t *testing.T) {
	for _, arg := range []string{"-test.run=NoSuchTest", "-no-such-flag"} {
		_, err := child(t, arg).run(t.Context(), trial{seed: 1})
		if err == nil {
			t.Fatalf("%s causes no error", arg)
		}
		wantParts(t, err.Error(), "no test has run")
	}
}

func TestRunFailsAtItsTimeout(t *testing.T) {
	b := child(t, "-test.run", "ChildFails")
	b.timeout = 0
	r, err := b.run(t.Context(), trial{seed: 2})
	assert.Must(t, err)
	assert.Equal(t, "failure", r.failure, "it did not end within 0s")
}
