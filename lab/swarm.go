package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/selkie-go/selkie/sim"
	"github.com/spf13/cobra"
)

func (a *app) swarmCommand() *cobra.Command {
	s := swarm{}
	c := &cobra.Command{
		Use:   "swarm",
		Short: "Run many random clusters, and look for broken promises",
		Long: `Run many clusters. The seed of each decides its size, configuration and faults,
together with --large, --nodes, --wire, --least and --most.

Without --first, each swarm begins with new seeds. For each seed that breaks a promise,
standard error has the command that runs it again, and the exit code is 1. A run that
tested nothing counts as invalid.`,
		Example: `  lab swarm --seeds 1000 --nodes 32 --least 1m --most 6m
  lab swarm --for 1h -o json`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if !c.Flags().Changed("first") {
				s.first = freshSeed(time.Now())
			}
			if err := s.check(c.Flags().Changed("seeds"), c.Flags().Changed("for")); err != nil {
				return err
			}
			return a.swarm(c.Context(), &s)
		},
	}
	f := c.Flags()
	f.IntVar(&s.seeds, "seeds", 100, "number of seeds")
	f.DurationVar(&s.span, "for", 0, "real time to run, instead of --seeds")
	f.Var((*seedValue)(&s.first), "first", "first seed")
	f.IntVar(&s.jobs, "jobs", runtime.NumCPU(), "number of concurrent runs")
	f.BoolVar(&s.fullCoverage, "full-coverage", false, "fail if a coverage point was never reached")
	s.mixture.add(c)
	return a.prints(c, "text", "json")
}

// freshSeed returns a first seed that no earlier swarm reached, at up to a million seeds a second.
func freshSeed(now time.Time) uint64 { return uint64(now.Unix()) * 1_000_000 }

// A swarm is many runs with their results.
type swarm struct {
	mixture
	first        uint64
	seeds        int           // not used if span is set
	span         time.Duration // real time
	jobs         int
	fullCoverage bool

	plan     func(seed uint64) sim.Plan
	mu       sync.Mutex
	given    int // started seeds
	report   swarmReport
	reported time.Time // when progress was last shown
	began    time.Time
}

// A swarmReport is the result of a swarm.
type swarmReport struct {
	FirstSeed      uint64          `json:"first_seed"`
	LastSeed       uint64          `json:"last_seed"`
	Seeds          int             `json:"seeds"`
	NodeHours      float64         `json:"node_hours"`
	Invalid        int             `json:"invalid"`
	Violations     []violationInfo `json:"violations"`
	Coverage       map[string]int  `json:"coverage"`
	Mix            string          `json:"mix"`
	Jobs           int             `json:"jobs"`
	Seconds        float64         `json:"seconds"`
	CPUSeconds     float64         `json:"cpu_seconds"`
	HoursPerCPU    float64         `json:"node_hours_per_cpu_second"`
	InvalidBecause map[string]int  `json:"invalid_because"`
}

// check checks the flags.
func (s *swarm) check(seedsSet, forSet bool) (err error) {
	switch {
	case seedsSet && forSet:
		return fail(exitUsage, "--seeds and --for cannot both be given")
	case seedsSet && s.seeds < 1:
		return fail(exitUsage, "--seeds %d must be at least 1", s.seeds)
	case forSet && s.span <= 0:
		return fail(exitUsage, "--for %v must be more than 0", s.span)
	case s.jobs < 1:
		return fail(exitUsage, "--jobs %d must be at least 1", s.jobs)
	}
	s.plan, err = s.drawing()
	return err
}

// swarm runs a swarm, and prints its result.
func (a *app) swarm(ctx context.Context, s *swarm) error {
	s.run(ctx, a.progress())
	if err := a.printSwarm(&s.report); err != nil {
		return err
	}
	return a.judgeSwarm(ctx, s)
}

// run runs the seeds in several goroutines.
func (s *swarm) run(ctx context.Context, progress io.Writer) {
	if s.span > 0 {
		var cancel func()
		ctx, cancel = context.WithTimeout(ctx, s.span)
		defer cancel()
	}
	s.report = swarmReport{FirstSeed: s.first, Violations: []violationInfo{}, Coverage: map[string]int{}, InvalidBecause: map[string]int{}, Mix: s.mixture.String(), Jobs: s.jobs}
	for _, m := range sim.CoveragePoints() {
		s.report.Coverage[m.Name] = 0
	}
	s.began = time.Now()
	busy := cpuTime()
	var workers sync.WaitGroup
	for range s.jobs {
		workers.Go(func() {
			for seed, ok := s.next(ctx); ok; seed, ok = s.next(ctx) {
				// Stop at the first broken promise. The seed can be run again.
				r, whole := runPlan(func() sim.Plan { return s.plan(seed) }, nil, untilViolation(ctx))
				s.add(seed, r, whole, progress)
			}
		})
	}
	workers.Wait()
	fmt.Fprint(progress, "\r\x1b[K")
	s.report.finish(time.Since(s.began), cpuTime()-busy)
}

// next returns the next seed, if there is one.
func (s *swarm) next(ctx context.Context) (seed uint64, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if ctx.Err() != nil || s.span == 0 && s.given == s.seeds {
		return 0, false
	}
	s.given++
	return s.first + uint64(s.given-1), true
}

// add counts a run.
func (s *swarm) add(seed uint64, r sim.Result, whole bool, progress io.Writer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := &s.report
	if len(r.Violations) > 0 {
		t.Violations = append(t.Violations, newViolationInfo(seed, r.Violations[0], s.replay(seed)))
	} else if !whole {
		return // interrupted
	}
	t.Seeds++
	t.LastSeed = max(t.LastSeed, seed)
	t.NodeHours += r.NodeHours
	if r.Invalid != "" {
		t.Invalid++
		t.InvalidBecause[r.Invalid]++
	}
	for name, count := range r.Coverage {
		t.Coverage[name] += count
	}
	if now := time.Now(); now.Sub(s.reported) > time.Second/5 {
		s.reported = now
		fmt.Fprintf(progress, "\r\x1b[K%s", t.line(now.Sub(s.began)))
	}
}

// line returns the progress of a swarm.
func (t *swarmReport) line(since time.Duration) string {
	return fmt.Sprintf("%v  %d seeds  %.0f node-hours  %d invalid  %d violations", since.Round(time.Second), t.Seeds, t.NodeHours, t.Invalid, len(t.Violations))
}

// finish sorts the report, so that it does not depend on the order in which runs ended.
func (t *swarmReport) finish(wall, busy time.Duration) {
	slices.SortFunc(t.Violations, func(a, b violationInfo) int { return cmp.Compare(a.Seed, b.Seed) })
	t.Seconds, t.CPUSeconds = wall.Seconds(), busy.Seconds()
	if busy > 0 {
		t.HoursPerCPU = t.NodeHours / t.CPUSeconds
	}
}

// unreached returns the coverage points that were never reached, sorted.
func (t *swarmReport) unreached() []string {
	var names []string
	for name, count := range t.Coverage {
		if count == 0 {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

func (a *app) printSwarm(t *swarmReport) error {
	if a.output == "json" {
		return printJSON(a.out, t)
	}
	fmt.Fprintf(a.out, "seeds       %d, from %d\n", t.Seeds, t.FirstSeed)
	fmt.Fprintf(a.out, "node-hours  %.1f in %.1f s, %.1f per CPU-second\n", t.NodeHours, t.Seconds, t.HoursPerCPU)
	fmt.Fprintf(a.out, "invalid     %d%s\n", t.Invalid, because(t.InvalidBecause))
	fmt.Fprintf(a.out, "coverage    %d of %d points reached\n", len(t.Coverage)-len(t.unreached()), len(t.Coverage))
	fmt.Fprintf(a.out, "violations  %d\n", len(t.Violations))
	return nil
}

// because lists reasons with their numbers.
func because(reasons map[string]int) string {
	var parts []string
	for why, count := range reasons {
		parts = append(parts, fmt.Sprintf("%d %s", count, why))
	}
	slices.Sort(parts)
	if len(parts) == 0 {
		return ""
	}
	return " (" + strings.Join(parts, ", ") + ")"
}

// judgeSwarm prints the broken promises, with the commands that show them, and returns an error if
// there are any.
func (a *app) judgeSwarm(ctx context.Context, s *swarm) error {
	t := &s.report
	for _, v := range t.Violations {
		fmt.Fprintf(a.err, "%s    # %s: %s\n", v.Replay, v.Invariant, v.Text)
	}
	unreached := t.unreached()
	if s.fullCoverage && len(unreached) > 0 {
		fmt.Fprintf(a.err, "never reached: %s\n", strings.Join(unreached, ", "))
	}
	switch {
	case len(t.Violations) > 0:
		return fail(exitFailed, "%d of %d seeds broke a promise", len(t.Violations), t.Seeds)
	case ctx.Err() != nil:
		return ctx.Err()
	case t.Seeds == 0:
		return fail(exitFailed, "no run came to its end within %v", s.span)
	case t.Invalid == t.Seeds:
		return fail(exitFailed, "every run was invalid")
	case s.fullCoverage && len(unreached) > 0:
		return fail(exitFailed, "%d of %d coverage points were never reached", len(unreached), len(t.Coverage))
	}
	return nil
}
