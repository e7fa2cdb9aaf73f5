// Headline runs the headline benchmarks on the working tree and on a release in turn, and prints
// the medians of both, their ranges and their ratios. The benchmarks are a mass join, the cost of
// an idle member, the detection of a killed process, and the round trip of a request.
//
// Usage, on a machine that does nothing else:
//
//	go run ./internal/tools/headline [-release REVISION] [-rounds N] [-bench NAMES] [-limit DURATION] [-tiny]
//
// Both sides run the same measuring code: the program in the directory probe, built once against
// each tree. Uncommitted changes count. The command needs a Unix system, git, tar and the history
// of the repository. It uses only loopback, and does not need root.
//
// It takes about ten minutes on two cores. After 14 minutes it stops and prints what it has
// measured. The exit status is 1 if a benchmark failed or was cut short. It does not depend on the
// ratios.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// totalLimit bounds the whole command, including its builds. It leaves a minute of the 15 that the
// command may take for go run and for cleaning up.
const totalLimit = 14 * time.Minute

// options are the settings from the command line.
type options struct {
	release    string
	rounds     int
	benchmarks []benchmark
}

func main() {
	opts, err := parseFlags()
	if err != nil {
		fmt.Fprintln(os.Stderr, "headline:", err)
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGPIPE)
	err = run(ctx, opts, os.Stdout, os.Stderr)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "headline:", err)
		os.Exit(1)
	}
}

func parseFlags() (opts options, err error) {
	flag.StringVar(&opts.release, "release", "", "the git `revision` to compare with (default: the latest release)")
	flag.IntVar(&opts.rounds, "rounds", 3, "how often each benchmark runs on each side")
	names := flag.String("bench", benchmarkNames(false), "the `names` of the benchmarks to run, separated by commas, of "+benchmarkNames(true))
	limit := flag.Duration("limit", 0, "how long a run waits for its cluster to converge (default: 1m for overload and thousand, otherwise 30s)")
	tiny := flag.Bool("tiny", false, "use small clusters and short measurements, only to check that the command works")
	flag.Parse()
	switch {
	case flag.NArg() > 0:
		return opts, fmt.Errorf("unexpected argument %q", flag.Arg(0))
	case opts.rounds < 1:
		return opts, errors.New("-rounds must be at least 1")
	case *limit < 0 || *limit > totalLimit:
		return opts, fmt.Errorf("-limit must be between 0 and %v", totalLimit)
	}
	opts.benchmarks, err = selectBenchmarks(*names, *tiny, *limit)
	return opts, err
}

// run builds the probes, compares them, and prints the table, even if it is incomplete.
func run(ctx context.Context, opts options, stdout, progress io.Writer) error {
	ctx, cancel := context.WithTimeoutCause(ctx, totalLimit, fmt.Errorf("the total time limit of %v has passed", totalLimit))
	defer cancel()
	dir, err := os.MkdirTemp("", "selkie-headline-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)

	release, current, err := buildProbes(ctx, dir, opts.release, progress)
	if err != nil {
		return err
	}
	rows, err := compare(ctx, opts, release, current, progress)
	if len(rows) > 0 {
		printTable(stdout, release.name, current.name, rows)
	}
	return err
}
