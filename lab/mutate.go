package main

import (
	"cmp"
	"context"
	_ "embed" // the excused survivors
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/selkie-go/selkie/internal/mutate"
	"github.com/spf13/cobra"
)

func (a *app) mutateCommand() *cobra.Command {
	var m mutation
	packages := strings.Join(slices.Sorted(maps.Keys(mutated)), ", ")
	first := seedValue{seed: &m.first}
	c := &cobra.Command{
		Use:   "mutate",
		Short: "Make many small changes of the code, and list those that no test notices",
		Long: `Make mutants of a package: a condition without one of its operands, a comparison
that is reversed or off by one, or one call less. Run the quickest tests that reach
each, and then some seeds, if the simulator has the package.
The mutants that survive are printed. Their code is either not needed or not tested.

lab/survivors.txt lists mutants that no test can notice, with the reason. They do not
count.

All mutants are built into one program, so this command needs the source and Go.`,
		Example: "  lab mutate --sample 60\n  lab mutate --only merge.go\n  lab mutate --package transport/sealed",
		Args:    cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if m.jobs < 1 || m.sample < 0 {
				return fail(exitUsage, "--jobs must be at least 1, --sample at least 0")
			}
			simulated, ok := mutated[m.pkg]
			if !ok {
				return fail(exitUsage, "--package must be one of %s", packages)
			}
			if !simulated {
				m.seeds = 0
			}
			return a.mutate(c.Context(), &m)
		},
	}
	f := c.Flags()
	f.StringVar(&m.pkg, "package", "swim", "directory of the package: "+packages)
	f.IntVar(&m.sample, "sample", 0, "number of random mutants; 0 for all")
	f.Var(&first, "first", "first seed, also for the sample")
	f.IntVar(&m.seeds, "seeds", 500, "seeds to choose from for a mutant that survives the tests")
	f.DurationVar(&m.budget, "budget", time.Second, "processor time of the tests for one mutant, and of its seeds")
	f.StringVar(&m.only, "only", "", "only mutants with this text in their name")
	f.Float64Var(&m.least, "least", 90, "percentage that must be caught")
	f.IntVar(&m.jobs, "jobs", runtime.NumCPU(), "number of concurrent mutants")
	return c
}

// A mutation runs the mutants of a package.
type mutation struct {
	sample, seeds, jobs int
	first               uint64
	pkg, only           string
	least               float64
	budget              time.Duration

	dir          string // of the package
	tests, swarm string // programs
	trials       []trial
}

// mutated are the packages with mutants, by their directories, and whether the simulator runs them.
var mutated = map[string]bool{".": false, "internal/replica": true, "transport/sealed": true, "swim": true}

// mutate runs the mutants, and prints which survive.
func (a *app) mutate(ctx context.Context, m *mutation) error {
	work, err := os.MkdirTemp("", "lab-mutate")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	all, err := m.build(ctx, work)
	if err != nil {
		return err
	}
	excused, err := readSurvivors(survivorsText, m.pkg, all)
	if err != nil {
		return err
	}
	if err := m.record(ctx, work); err != nil {
		return err
	}
	chosen := m.choose(all)
	caught := make([]string, len(chosen))
	each(len(chosen), m.jobs, func(i int) { caught[i] = m.run(ctx, chosen[i].Number) })
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return a.judgeMutation(m, chosen, caught, excused)
}

// checks are the files that only check the others. A check that does less fails nowhere.
var checks = regexp.MustCompile(`^(guard.*|check|clone|hash|age)\.go$`)

// build builds the programs with all mutants.
func (m *mutation) build(ctx context.Context, work string) ([]mutate.Mutant, error) {
	const module = "github.com/selkie-go/selkie"
	root, err := goTool(ctx, "list", "-f", "{{.Dir}}", module)
	if err != nil {
		return nil, err
	}
	m.dir = filepath.Join(root, m.pkg)
	listed, err := goTool(ctx, "list", "-f", `{{join .GoFiles "\n"}}`, path.Join(module, m.pkg))
	if err != nil {
		return nil, err
	}
	var names []string
	for name := range strings.SplitSeq(listed, "\n") {
		if !checks.MatchString(name) {
			names = append(names, path.Join(m.pkg, name))
		}
	}
	overlay, all, err := mutate.Generate(root, work, names)
	if err != nil {
		return nil, err
	}
	m.tests, m.swarm = filepath.Join(work, "tests"), filepath.Join(work, "swarm")
	if _, err = goTool(ctx, "test", "-c", "-vet=off", "-overlay", overlay, "-o", m.tests, path.Join(module, m.pkg)); err != nil {
		return nil, err
	}
	if m.seeds == 0 {
		return all, nil
	}
	_, err = goTool(ctx, "build", "-overlay", overlay, "-o", m.swarm, module+"/lab")
	return all, err
}

// choose returns the mutants to run.
func (m *mutation) choose(all []mutate.Mutant) []mutate.Mutant {
	chosen := slices.DeleteFunc(slices.Clone(all), func(x mutate.Mutant) bool { return !strings.Contains(x.Name, m.only) })
	if m.sample == 0 || m.sample >= len(chosen) {
		return chosen
	}
	rand.New(rand.NewPCG(m.first, 0)).Shuffle(len(chosen), func(i, j int) { chosen[i], chosen[j] = chosen[j], chosen[i] })
	chosen = chosen[:m.sample]
	slices.SortFunc(chosen, func(a, b mutate.Mutant) int { return cmp.Compare(a.Number, b.Number) })
	return chosen
}

// judgeMutation prints the survivors and the score.
func (a *app) judgeMutation(m *mutation, chosen []mutate.Mutant, caught []string, excused map[string]string) error {
	by := map[string]int{}
	for i, x := range chosen {
		how := caught[i]
		if how == "" && excused[x.Name] != "" {
			how = "excused"
		}
		if by[how]++; how == "" {
			fmt.Fprintf(a.out, "survived, line %d: %s\n", x.Line, x.Name)
		}
	}
	counted := len(chosen) - by["excused"]
	score := 100 * float64(counted-by[""]) / float64(max(counted, 1))
	fmt.Fprintf(a.out, "%d mutants: %d caught by tests, %d by seeds, %d excused, %d survived: %.0f %% caught\n",
		len(chosen), by["tests"], by["seeds"], by["excused"], by[""], score)
	if score < m.least {
		return fail(exitFailed, "%.0f %% of the mutants were caught, and %v %% should be", score, m.least)
	}
	return nil
}

//go:embed survivors.txt
var survivorsText string

// readSurvivors returns the excused survivors with their reasons. Each name has a line, and the reason
// follows on lines with a tab. Those of a package must be among all its mutants.
func readSurvivors(text, pkg string, all []mutate.Mutant) (map[string]string, error) {
	reasons := map[string]string{}
	name := ""
	for line := range strings.SplitSeq(strings.TrimSpace(text), "\n") {
		reason, indented := strings.CutPrefix(line, "\t")
		switch {
		case line == "" || line[0] == '#':
		case indented:
			reasons[name] = strings.TrimSpace(reasons[name] + " " + reason)
		case path.Dir(strings.SplitN(line, " ", 2)[0]) == pkg && !slices.ContainsFunc(all, func(x mutate.Mutant) bool { return x.Name == line }):
			return nil, fail(exitFailed, "lab/survivors.txt has a mutant that does not exist: %s", line)
		default:
			name = line
		}
	}
	return reasons, nil
}
