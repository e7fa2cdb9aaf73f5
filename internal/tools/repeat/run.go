package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"time"

	"github.com/selkie-go/selkie/internal/dev/repeat/replay"
)

// A trial has everything that decides a run.
type trial struct {
	seed     uint64
	schedule uint64
	steps    string // as in replay.StepsVariable
}

// runtimeSeed returns the seed of the runtime's choices. The factor keeps the schedules of
// neighbouring seeds apart.
func (t trial) runtimeSeed() uint64 { return t.seed + t.schedule*0x9e3779b97f4a7c15 }

// A result is what came of a trial.
type result struct {
	trial
	output  string
	failure string // empty if the test has passed
	isLate  bool   // the failure is the timeout
}

// A runner runs a trial. It returns an error only if the test could not be run.
type runner func(context.Context, trial) (result, error)

// A testBinary is a compiled test with its arguments.
type testBinary struct {
	path    string
	dir     string   // the working directory
	args    []string // in which {} stands for the seed
	scratch string   // where each run gets a temporary directory
	timeout time.Duration
}

// scratchDir returns a directory for the files of tests. It is in memory if possible, because whole
// nodes would spend much of their time waiting for a real disk.
func scratchDir() string {
	const memory = "/dev/shm"
	probe, err := os.MkdirTemp(memory, "repeat")
	if err != nil {
		return os.TempDir()
	}
	defer os.RemoveAll(probe)
	return memory
}

// run is a runner that starts a process.
func (b testBinary) run(ctx context.Context, t trial) (result, error) {
	tmp, err := os.MkdirTemp(b.scratch, "repeat")
	if err != nil {
		return result{}, err
	}
	defer os.RemoveAll(tmp)
	// The test cannot enforce its own timeout, because nothing preempts a goroutine that spins.
	limited, cancel := context.WithTimeout(ctx, b.timeout)
	defer cancel()
	output, err := b.command(limited, t, tmp).CombinedOutput()
	r := result{trial: t, output: normalize(string(output), tmp)}
	var exit *exec.ExitError
	switch {
	case ctx.Err() != nil:
		return r, context.Cause(ctx)
	case err != nil && limited.Err() != nil:
		r.failure, r.isLate = fmt.Sprintf("it did not end within %v", b.timeout), true
	case err != nil && !errors.As(err, &exit):
		return r, err
	case !strings.Contains(r.output, "=== RUN") || strings.Contains(r.output, "warning: no tests to run"):
		return r, fmt.Errorf("no test has run:\n%s", r.output)
	case err != nil:
		r.failure = err.Error()
	}
	return r, nil
}

func (b testBinary) command(ctx context.Context, t trial, tmp string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, b.path, "-test.v")
	for _, arg := range b.args {
		cmd.Args = append(cmd.Args, strings.ReplaceAll(arg, "{}", fmt.Sprint(t.seed)))
	}
	cmd.Dir = b.dir
	cmd.Env = append(cmd.Environ(), fmt.Sprint(replay.SeedVariable, "=", t.runtimeSeed()), replay.StepsVariable+"="+t.steps,
		"TMPDIR="+tmp, "GOMAXPROCS=1", "GOGC=off", "GOMEMLIMIT=off")
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGQUIT) } // This prints the goroutines.
	cmd.WaitDelay = time.Minute
	return cmd
}

// realTime matches the durations that package testing prints after the name of a test.
var realTime = regexp.MustCompile(`(?m)^(\s*--- \w+: \S+) \([0-9.]+s\)$`)

// normalize removes what differs between the outputs of equal runs.
func normalize(output, tmp string) string {
	return realTime.ReplaceAllString(strings.ReplaceAll(output, tmp, "$TMPDIR"), "$1")
}
