package main

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strings"

	"github.com/selkie-go/selkie/internal/dev/mutate"
	"github.com/selkie-go/selkie/sim"
	"github.com/spf13/cobra"
)

func (a *app) mutantsCommand() *cobra.Command {
	var h hunt
	c := &cobra.Command{
		Use:   "mutants",
		Short: "Plant known bugs, and measure how soon a swarm finds them",
		Long: `Build known bugs into the protocol, one at a time, and run seeds until a promise is
broken. This is repeated with other seeds (--repeat), and the table has the median
and the maximum of the seeds it took. The exit code is 1 if a bug is not found within
--seeds, or if a seed also breaks a promise without the bug.

The bugs are patches, and this command builds itself again with them. So it needs the
source and Go.`,
		Example: "  lab mutants --only believe-down,relay-twice --repeat 1",
		Args:    cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if err := h.check(); err != nil {
				return err
			}
			return a.withBugs(c.Context(), func() error { return a.hunt(c.Context(), &h, mutate.Bugs(), mutate.Plant) })
		},
	}
	f := c.Flags()
	f.IntVar(&h.seeds, "seeds", 1000, "give up on a bug after this many seeds")
	f.IntVar(&h.repeat, "repeat", 5, "number of searches for each bug")
	f.Var((*seedValue)(&h.first), "first", "the first seed")
	f.IntVar(&h.jobs, "jobs", runtime.NumCPU(), "number of concurrent runs")
	f.StringSliceVar(&h.only, "only", nil, "names or numbers of the bugs to plant (default all)")
	h.mixture.add(c)
	return a.prints(c, "text", "json")
}

// A hunt searches for planted bugs.
type hunt struct {
	mixture
	first  uint64
	seeds  int
	repeat int
	jobs   int
	only   []string

	plan     func(seed uint64) sim.Plan
	scenario string // replaces the plans for the current bug, unless it is empty
}

// scenarioOf has the promises that only a scenario checks.
var scenarioOf = map[string]string{
	"L20": "few-connections", "L21": "few-connections", "L22": "few-connections",
	"L23": "zone-outage", "L24": "partial-cuts",
}

// A mutantInfo is a planted bug with the results of its searches.
type mutantInfo struct {
	Name   string   `json:"name"`
	Does   string   `json:"does"`
	Breaks []string `json:"breaks"`
	// CaughtBy has how often each promise found the bug.
	CaughtBy map[string]int `json:"caught_by"`
	Caught   int            `json:"caught"`
	Repeat   int            `json:"repeat"`
	// The numbers of seeds that the searches took.
	MedianSeeds int `json:"median_seeds"`
	MaxSeeds    int `json:"max_seeds"`
	// Unrelated are the seeds that break a promise without the bug, too.
	Unrelated []uint64 `json:"unrelated,omitempty"`
}

// check checks the flags.
func (h *hunt) check() (err error) {
	switch {
	case h.seeds < 1:
		return fail(exitUsage, "--seeds %d must be at least 1", h.seeds)
	case h.repeat < 1:
		return fail(exitUsage, "--repeat %d must be at least 1", h.repeat)
	case h.jobs < 1:
		return fail(exitUsage, "--jobs %d must be at least 1", h.jobs)
	}
	h.plan, err = h.drawing()
	return err
}

// choose returns the bugs to look for.
func (h *hunt) choose(all []mutate.Bug) ([]mutate.Bug, error) {
	if len(h.only) == 0 {
		return all, nil
	}
	var some []mutate.Bug
	for _, name := range h.only {
		b, ok := findBug(all, name)
		if !ok {
			return nil, fail(exitUsage, "--only %s: there is no such bug", name)
		}
		some = append(some, b)
	}
	return some, nil
}

// A search for a bug has a first seed of its own.
type search struct {
	first     uint64
	tried     int // seeds so far
	caught    bool
	invariant string // the promise that found the bug
}

// seed returns the last seed that was tried.
func (s *search) seed() uint64 { return s.first + uint64(s.tried) - 1 }

// find runs all searches for a bug. If a seed breaks a promise without the bug too,
// the search continues after it, and the seed is returned as unrelated.
func (h *hunt) find(ctx context.Context, plant func(int), bug int) (searches []search, unrelated []uint64) {
	searches = make([]search, h.repeat)
	open := make([]*search, h.repeat)
	for i := range searches {
		searches[i].first = h.first + uint64(i*h.seeds)
		open[i] = &searches[i]
	}
	for len(open) > 0 && ctx.Err() == nil {
		plant(bug)
		each(open, h.jobs, func(_ int, s *search) { h.goOn(ctx, s) })
		plant(0)
		each(open, h.jobs, func(_ int, s *search) { s.caught = s.caught && h.try(ctx, s.seed()) == "" })
		open = slices.DeleteFunc(open, func(s *search) bool { return s.caught || s.tried == h.seeds && s.invariant == "" })
		for _, s := range open {
			unrelated = append(unrelated, s.seed())
		}
		open = slices.DeleteFunc(open, func(s *search) bool { return s.tried == h.seeds })
	}
	slices.Sort(unrelated)
	return searches, slices.Compact(unrelated)
}

// goOn tries seeds until one breaks a promise.
func (h *hunt) goOn(ctx context.Context, s *search) {
	s.invariant = ""
	for s.tried < h.seeds && s.invariant == "" && ctx.Err() == nil {
		s.tried++
		s.invariant = h.try(ctx, s.seed())
	}
	s.caught = s.invariant != ""
}

// try runs a seed, and returns the first broken promise or an empty text.
func (h *hunt) try(ctx context.Context, seed uint64) string {
	r := h.run(ctx, seed)
	if len(r.Violations) == 0 {
		return ""
	}
	return r.Violations[0].Invariant
}

// run runs the scenario or the plan of a seed.
func (h *hunt) run(ctx context.Context, seed uint64) sim.Result {
	for _, s := range sim.Scenarios() {
		if s.Name == h.scenario {
			return s.Run(seed, nil)
		}
	}
	r, _ := runPlan(func() sim.Plan { return h.plan(seed) }, nil, untilViolation(ctx))
	return r
}

// sumUp sums up the searches for a bug.
func sumUp(b mutate.Bug, searches []search, unrelated []uint64) mutantInfo {
	info := mutantInfo{Name: b.Name, Does: b.Does, Breaks: b.Breaks, CaughtBy: map[string]int{}, Repeat: len(searches), Unrelated: unrelated}
	var took []int
	for _, s := range searches {
		if s.caught {
			info.Caught++
			info.CaughtBy[s.invariant]++
			took = append(took, s.tried)
		}
	}
	if len(took) > 0 {
		slices.Sort(took)
		info.MedianSeeds, info.MaxSeeds = took[(len(took)-1)/2], took[len(took)-1]
	}
	return info
}

// hunt searches for some bugs. plant plants one by its number, or none with 0.
func (a *app) hunt(ctx context.Context, h *hunt, all []mutate.Bug, plant func(int)) error {
	some, err := h.choose(all)
	if err != nil {
		return err
	}
	infos := []mutantInfo{}
	width := 0
	for _, b := range some {
		width = max(width, len(b.Name))
	}
	if a.output == "text" {
		fmt.Fprintf(a.out, "%-*s  %-10s  %6s  %6s  %s\n", width, "BUG", "FOUND BY", "MEDIAN", "MAX", "WHAT IT DOES")
	}
	for _, b := range some {
		h.scenario = ""
		for _, promise := range b.Breaks {
			h.scenario = cmp.Or(h.scenario, scenarioOf[promise])
		}
		searches, unrelated := h.find(ctx, plant, b.Number)
		info := sumUp(b, searches, unrelated)
		if ctx.Err() != nil {
			break
		}
		infos = append(infos, info)
		if a.output == "text" {
			a.printMutant(&info, width)
		}
	}
	if a.output == "json" {
		if err := printJSON(a.out, infos); err != nil {
			return err
		}
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return a.judgeMutants(h, infos)
}

// printMutant prints a row of the table.
func (a *app) printMutant(m *mutantInfo, width int) {
	median, most := "-", "-"
	if m.Caught > 0 {
		median, most = fmt.Sprint(m.MedianSeeds), fmt.Sprint(m.MaxSeeds)
	}
	fmt.Fprintf(a.out, "%-*s  %-10s  %6s  %6s  %s\n", width, m.Name, strings.Join(m.catchers(), " "), median, most, m.Does)
}

// catchers returns the promises that found the bug, the most frequent first.
func (m *mutantInfo) catchers() []string {
	if m.Caught == 0 {
		return []string{"none"}
	}
	return slices.SortedFunc(maps.Keys(m.CaughtBy), func(a, b string) int {
		return cmp.Or(cmp.Compare(m.CaughtBy[b], m.CaughtBy[a]), cmp.Compare(a, b))
	})
}

// judgeMutants returns an error if a bug was not found.
func (a *app) judgeMutants(h *hunt, infos []mutantInfo) error {
	missed, unrelated := 0, map[uint64]bool{}
	for _, m := range infos {
		if m.Caught < m.Repeat {
			missed++
			fmt.Fprintf(a.err, "%s was found %d of %d times within %d seeds\n", m.Name, m.Caught, m.Repeat, h.seeds)
		}
		for _, seed := range m.Unrelated {
			if !unrelated[seed] {
				unrelated[seed] = true
				fmt.Fprintf(a.err, "%s    # breaks a promise without a bug, too\n", h.replay(seed))
			}
		}
	}
	switch {
	case missed > 0:
		return fail(exitFailed, "%d of %d bugs were not found", missed, len(infos))
	case len(unrelated) > 0:
		return fail(exitFailed, "%d seeds break a promise without a bug, too", len(unrelated))
	}
	if a.output == "text" {
		fmt.Fprintf(a.err, "all %d bugs were found\n", len(infos))
	}
	return nil
}
