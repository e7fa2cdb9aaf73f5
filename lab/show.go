package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/selkie-go/selkie/internal/dev/mutate"
	"github.com/selkie-go/selkie/sim"
	"github.com/selkie-go/selkie/swim"
	"github.com/spf13/cobra"
)

// An outputFlags selects what is printed about a run.
type outputFlags struct {
	trace, ndjson   bool
	explain, shrink bool
	save            string
	plant           string // a planted bug
	nodes           string // nodes of the trace
	from, to        time.Duration

	filter sim.Filter
}

func (v *outputFlags) add(c *cobra.Command) {
	f := c.Flags()
	f.BoolVar(&v.trace, "trace", false, "print every event, with a column for each node")
	f.BoolVar(&v.ndjson, "ndjson", false, "print every event as a line of JSON")
	f.StringVar(&v.nodes, "trace-nodes", "all", "nodes of the trace, such as 3 or 0-4")
	f.DurationVar(&v.from, "trace-from", 0, "begin of the trace, in virtual time")
	f.DurationVar(&v.to, "trace-to", 0, "end of the trace, in virtual time")
	f.BoolVar(&v.explain, "explain", false, "explain the causes of the first broken promise")
	f.BoolVar(&v.shrink, "shrink", false, "find a smaller plan that breaks the same promise, and show that")
	f.StringVar(&v.save, "save", "", "write the plan with the broken promise to this file, in sim/testdata/bugs")
	f.StringVar(&v.plant, "plant", "", "name or number of a bug of lab mutants to plant")
}

var bugName = regexp.MustCompile(`^[a-z0-9]+(-[a-z0-9]+)*\.json$`)

// check checks the flags.
func (v *outputFlags) check(output string) error {
	switch {
	case v.trace && v.ndjson:
		return fail(exitUsage, "--trace and --ndjson cannot both be given")
	case output == "json" && (v.trace || v.ndjson || v.explain):
		return fail(exitUsage, "-o json has no room for a trace or an explanation")
	case v.ndjson && v.explain:
		return fail(exitUsage, "--ndjson and --explain cannot both be given")
	case v.to > 0 && v.to < v.from:
		return fail(exitUsage, "--trace-to %v is before --trace-from %v", v.to, v.from)
	case v.save != "" && v.plant != "":
		return fail(exitUsage, "--plant and --save cannot both be given")
	case v.save != "" && !bugName.MatchString(filepath.Base(v.save)):
		return fail(exitUsage, "--save %s: name it after what is wrong, such as lost-leave.json", v.save)
	}
	v.filter.From, v.filter.To = swim.Instant(v.from), swim.Instant(v.to)
	if v.nodes != "all" {
		nodes, err := parseNodes(v.nodes, mostNodes, nil)
		if err != nil {
			return fail(exitUsage, "--trace-nodes: %w", err)
		}
		v.filter.Nodes = nodes
	}
	return nil
}

// plantAndShow checks the flags and calls show, with the bug of --plant if there is one.
func (a *app) plantAndShow(ctx context.Context, v *outputFlags, plan sim.Plan) error {
	if err := v.check(a.output); err != nil {
		return err
	}
	if v.plant == "" {
		return a.show(ctx, v, plan)
	}
	return a.withBugs(ctx, func() error {
		bug, ok := findBug(mutate.Bugs(), v.plant)
		if !ok {
			return fail(exitUsage, "--plant %s: there is no such bug", v.plant)
		}
		mutate.Plant(bug.Number)
		defer mutate.Plant(0)
		return a.show(ctx, v, plan)
	})
}

// show runs a plan and prints the result. If that is JSON, nothing else goes to standard output.
func (a *app) show(ctx context.Context, v *outputFlags, plan sim.Plan) error {
	on := func(*sim.World) bool { return ctx.Err() == nil }
	out := bufio.NewWriter(a.out)
	defer out.Flush()
	people := out
	switch {
	case v.ndjson:
		people = bufio.NewWriter(a.err)
		defer people.Flush()
	case a.output == "json":
		people = bufio.NewWriter(io.Discard)
	}
	fmt.Fprintln(people, plan)
	if v.shrink {
		smaller, err := a.shrink(ctx, plan)
		if err != nil {
			return err
		}
		if smaller != nil {
			plan = *smaller
			fmt.Fprintln(people, "the smallest plan found:")
			fmt.Fprintln(people, plan)
		}
	}
	var trace func(sim.Event)
	switch {
	case v.trace:
		trace = sim.TextTrace(out, plan.Nodes, v.filter)
	case v.ndjson:
		trace = sim.JSONTrace(out, v.filter)
	}
	r, whole := runPlan(func() sim.Plan { return plan }, trace, on)
	if ctx.Err() != nil && !whole {
		return ctx.Err()
	}
	if v.trace {
		fmt.Fprintln(people)
	}
	if a.output == "json" {
		if err := printJSON(out, newResultInfo(&r)); err != nil {
			return err
		}
	}
	printOutcome(people, &r)
	if v.explain && len(r.Violations) > 0 {
		fmt.Fprintf(people, "\n%s", explain(&r))
	}
	if v.save != "" {
		if err := a.saveBug(v.save, &r); err != nil {
			return err
		}
	}
	return broken(&r)
}

// shrink returns a smaller plan that breaks the same promise, or nil if none is broken. An interrupt
// ends the search with the best plan so far.
func (a *app) shrink(ctx context.Context, plan sim.Plan) (*sim.Plan, error) {
	r, _ := runPlan(func() sim.Plan { return plan }, nil, untilViolation(ctx))
	if len(r.Violations) == 0 {
		return nil, ctx.Err()
	}
	progress := a.progress()
	smaller, _ := sim.Shrink(plan, r.Violations[0].Invariant, func(tries int) bool {
		fmt.Fprintf(progress, "\r\x1b[Kshrinking, run %d", tries)
		return ctx.Err() == nil
	})
	fmt.Fprint(progress, "\r\x1b[K")
	return &smaller, nil
}

// explain runs a plan again up to the first broken promise, and explains its causes.
func explain(r *sim.Result) string {
	var record sim.Recorder
	again, _ := runPlan(func() sim.Plan { return r.Plan }, record.Trace, func(w *sim.World) bool { return len(w.Violations) == 0 })
	if len(again.Violations) == 0 {
		return "the promise was not broken again\n"
	}
	return record.Explain(again.Violations[0])
}

// broken returns an error if a promise was broken.
func broken(r *sim.Result) error {
	if len(r.Violations) == 0 {
		return nil
	}
	return fail(exitFailed, "%d broken promises, the first is %s", len(r.Violations), r.Violations[0].Invariant)
}

// A resultInfo is the result of a run in JSON.
type resultInfo struct {
	Plan       sim.Plan        `json:"plan"`
	Violations []violationInfo `json:"violations"`
	Invalid    string          `json:"invalid"`
	Hash       string          `json:"hash"`
	NodeHours  float64         `json:"node_hours"`
	Coverage   map[string]int  `json:"coverage"`
	reportInfo
}

func newResultInfo(r *sim.Result) resultInfo {
	info := resultInfo{Plan: r.Plan, Violations: []violationInfo{}, Invalid: r.Invalid, Hash: hash(r), NodeHours: r.NodeHours, Coverage: r.Coverage, reportInfo: newReportInfo(&r.Report)}
	for _, v := range r.Violations {
		info.Violations = append(info.Violations, newViolationInfo(r.Plan.Seed, v, ""))
	}
	return info
}

// hash returns the hash of a run in hexadecimal.
func hash(r *sim.Result) string { return fmt.Sprintf("%016x", r.Hash) }

// mostViolations is how many broken promises are printed.
const mostViolations = 20

// printOutcome prints the result of a run as text.
func printOutcome(w io.Writer, r *sim.Result) {
	printReport(w, &r.Report)
	fmt.Fprintf(w, "%.2f node-hours, hash %s\n", r.NodeHours, hash(r))
	if r.Invalid != "" {
		fmt.Fprintf(w, "invalid: %s\n", r.Invalid)
	}
	if len(r.Violations) == 0 {
		fmt.Fprintln(w, "every promise held")
		return
	}
	for _, v := range r.Violations[:min(len(r.Violations), mostViolations)] {
		fmt.Fprintf(w, "broken: %v\n", v)
	}
	if more := len(r.Violations) - mostViolations; more > 0 {
		fmt.Fprintf(w, "and %d more\n", more)
	}
}

// saveBug writes a plan that broke a promise to a file.
func (a *app) saveBug(file string, r *sim.Result) error {
	if len(r.Violations) == 0 {
		return fail(exitNothing, "every promise held: there is nothing to save")
	}
	first := r.Violations[0]
	text, err := json.MarshalIndent(sim.Bug{
		Name:      strings.TrimSuffix(filepath.Base(file), ".json"),
		Found:     time.Now().UTC().Format(time.DateOnly),
		Was:       first.Text,
		Invariant: first.Invariant,
		Plan:      r.Plan,
	}, "", "  ")
	if err != nil {
		return err
	}
	if err := os.WriteFile(file, append(text, '\n'), 0o644); err != nil {
		return err
	}
	fmt.Fprintf(a.err, "saved to %s: describe the bug in its field Was\n", file)
	return nil
}
