// Command repeat runs a test that uses testing/synctest once for each seed, in such a way that
// every seed repeats exactly.
//
// Run it at the top of the tree. The flags after the package are those of the test, in which {}
// stands for the seed.
//
//	go run ./internal/tools/repeat -seeds 60 -times 2 ./test/faults -test.run KeepTheir -seed {}
//	go run ./internal/tools/repeat -seeds 20 ./leader -test.run NeverOverlap -first {} -seeds 1
//	go run ./internal/tools/repeat -seeds 500 ./test/nodes -test.run SetTagsDropsNothing
//
// It builds the test with an overlay, so it changes no file of Go or of the project. The overlay
// makes the runtime take every choice from the seed, and removes preemption. Instead, the node
// yields at random wherever goroutines may meet. Each run has a process of its own, with one
// processor and no garbage collection. A seed therefore means the same run only for the same code
// and platform, which must have 64 bits.
//
// The edits fit one release of Go, so the test is always built with the toolchain that edits.go
// names. If the go command on the PATH is another one, it downloads that toolchain.
//
// A failure prints the command that replays it. If the test announces its steps through package
// replay, the first failure is also shrunk to the steps that it needs.
//
// The exit code is 1 if a seed has failed or did not repeat, and 2 if the seeds could not be run.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"
)

// options are the contents of a command line.
type options struct {
	first, seeds        uint64
	schedule, schedules uint64
	steps, bugs         string
	times, jobs         int
	timeout             time.Duration
	optimizes           bool
	shrinks             bool
	failsFast           bool
	isVerbose           bool

	pkg      string
	testArgs []string
}

const defaultTimeout = 10 * time.Minute

func main() {
	o, err := parseOptions(os.Args[1:], os.Stderr)
	if err != nil {
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	failures, err := buildAndCheck(ctx, o)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "repeat:", err)
		os.Exit(2)
	}
	if failures > 0 {
		os.Exit(1)
	}
}

// parseOptions reads a command line. It explains any error to stderr.
func parseOptions(args []string, stderr io.Writer) (options, error) {
	var o options
	flags := flag.NewFlagSet("repeat", flag.ContinueOnError)
	flags.SetOutput(stderr)
	flags.Usage = func() {
		fmt.Fprintln(stderr, "usage: repeat [FLAGS] PACKAGE [FLAGS OF THE TEST, with {} for the seed]")
		flags.PrintDefaults()
	}
	flags.Uint64Var(&o.first, "first", 1, "the first seed")
	flags.Uint64Var(&o.seeds, "seeds", 1, "the number of seeds")
	flags.Uint64Var(&o.schedule, "schedule", 0, "the first schedule; each one orders the goroutines of a seed differently")
	flags.Uint64Var(&o.schedules, "schedules", 1, "how many schedules each seed tries, until one fails")
	flags.StringVar(&o.steps, "steps", "", "take only these steps of the plan, such as 2,5 or none")
	flags.StringVar(&o.bugs, "bugs", "", "build with this list of bugs from internal/dev/mutate; the test's flag -plant chooses one")
	flags.IntVar(&o.times, "times", 1, "run each seed this many times, and fail unless its output is always the same")
	flags.IntVar(&o.jobs, "jobs", runtime.GOMAXPROCS(0), "how many seeds run at once")
	flags.DurationVar(&o.timeout, "timeout", defaultTimeout, "the real time after which a run fails")
	flags.BoolVar(&o.optimizes, "optimize", false, "optimise all packages, which pays for hundreds of seeds; a seed then has another history")
	flags.BoolVar(&o.shrinks, "shrink", true, "shrink the first failure to the steps that it needs")
	flags.BoolVar(&o.failsFast, "failfast", false, "start no further seeds after a failure")
	flags.BoolVar(&o.isVerbose, "v", false, "also print the output of seeds that pass")
	err := flags.Parse(args)
	if err != nil {
		return o, err
	}
	if flags.NArg() > 0 {
		o.pkg, o.testArgs = flags.Arg(0), flags.Args()[1:]
	}
	err = o.check()
	if err != nil {
		fmt.Fprintln(stderr, err)
		flags.Usage()
	}
	return o, err
}

var stepList = regexp.MustCompile(`^(|none|\d+(,\d+)*)$`)

func (o options) check() error {
	plants := slices.ContainsFunc(o.testArgs, func(arg string) bool { return strings.HasPrefix(arg, "-plant") })
	switch {
	case !strings.HasPrefix(o.pkg, "."):
		return errors.New("the directory of a package is required, such as ./leader")
	case o.first == 0 || o.seeds == 0 || o.schedules == 0 || o.times < 1 || o.jobs < 1:
		return errors.New("-first, -seeds, -schedules, -times and -jobs must be at least 1")
	case !stepList.MatchString(o.steps):
		return fmt.Errorf("-steps must be none, or numbers with commas between them, unlike %q", o.steps)
	case plants && o.bugs == "":
		return errors.New("the test's flag -plant needs -bugs")
	}
	return nil
}

// buildAndCheck returns the number of seeds that have failed. The overlay and the binary are in a
// directory of their own, so any number of these commands can run at once.
func buildAndCheck(ctx context.Context, o options) (failures int, err error) {
	dir, err := os.MkdirTemp("", "repeat")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(dir)
	binary, err := build(ctx, o, dir)
	if err != nil {
		return 0, err
	}
	test := testBinary{path: binary, dir: o.pkg, args: o.testArgs, scratch: scratchDir(), timeout: o.timeout}
	c := checker{options: o, run: test.run, out: os.Stdout}
	return c.checkSeeds(ctx)
}
