package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/selkie-go/selkie/internal/dev/mutate"
)

// A trial is one test, or some seeds. It runs once without a mutant and records the mutants that would
// have changed a value in it. It cannot notice any other, so it runs only for these.
type trial struct {
	suite   int    // the index in mutation.suites
	test    string // empty for seeds
	first   uint64 // seed
	cost    time.Duration
	reached map[int]bool
}

// A suite is the compiled tests of one package.
type suite struct{ dir, program string }

const (
	seedsPerTrial = 5
	mutantsPerJob = 16        // most of them wait for a processor, or hang
	mostMemory    = 4_000_000 // of a mutant, in kilobytes
)

// each calls do for all items, some at a time.
func each[T any](items []T, jobs int, do func(i int, item T)) {
	var workers sync.WaitGroup
	room := make(chan struct{}, jobs)
	for i, item := range items {
		room <- struct{}{}
		workers.Go(func() {
			do(i, item)
			<-room
		})
	}
	workers.Wait()
}

// record runs all trials without a mutant, and sorts them by their cost.
func (m *mutation) record(ctx context.Context, work string) error {
	for i, s := range m.suites {
		listed, err := exec.CommandContext(ctx, s.program, "-test.list", "^(Test|Fuzz|Example)").Output()
		if err != nil {
			return err
		}
		for name := range strings.FieldsSeq(string(listed)) {
			m.trials = append(m.trials, trial{suite: i, test: name})
		}
	}
	for i := 0; i < m.seeds; i += seedsPerTrial {
		m.trials = append(m.trials, trial{first: m.first + uint64(i)})
	}
	errs := make([]error, len(m.trials))
	each(m.trials, m.jobs, func(i int, _ trial) {
		errs[i] = m.recordTrial(ctx, &m.trials[i], filepath.Join(work, fmt.Sprint("reached", i)))
	})
	slices.SortFunc(m.trials, func(a, b trial) int { return cmp.Compare(a.cost, b.cost) })
	return cmp.Or(errs...)
}

func (m *mutation) recordTrial(ctx context.Context, t *trial, file string) error {
	c := m.command(ctx, []trial{*t}, mutate.ReachedVariable+"="+file)
	if output, err := c.CombinedOutput(); err != nil {
		return fail(exitFailed, "this fails without any mutant: %w\n%s", err, output)
	}
	t.cost, t.reached = c.ProcessState.UserTime()+c.ProcessState.SystemTime(), map[int]bool{}
	numbers, err := os.ReadFile(file)
	for text := range strings.FieldsSeq(string(numbers)) {
		number, _ := strconv.Atoi(text)
		t.reached[number] = true
	}
	return err
}

// run returns what noticed a mutant: "tests", "seeds" or nothing.
func (m *mutation) run(ctx context.Context, number int) string {
	tests, seeds := m.trialsFor(number)
	for size := 8; len(tests) > 0; size *= 4 { // most mutants fail in the first few
		some := tests[:min(size, len(tests))]
		tests = tests[len(some):]
		for i := range m.suites {
			ofSuite := slices.DeleteFunc(slices.Clone(some), func(t trial) bool { return t.suite != i })
			if len(ofSuite) > 0 && !m.passes(ctx, number, ofSuite) {
				return "tests"
			}
		}
	}
	for _, t := range seeds {
		if !m.passes(ctx, number, []trial{t}) {
			return "seeds"
		}
	}
	return ""
}

// trialsFor returns the cheapest tests and seeds that reach a mutant, each until the budget is used up.
func (m *mutation) trialsFor(number int) (tests, seeds []trial) {
	for _, t := range m.trials {
		kind := &tests
		if t.test == "" {
			kind = &seeds
		}
		if t.reached[number] && costOf(*kind) < m.budget {
			*kind = append(*kind, t)
		}
	}
	return tests, seeds
}

func costOf(trials []trial) (sum time.Duration) {
	for _, t := range trials {
		sum += t.cost
	}
	return sum
}

// passes reports whether some trials miss a mutant. Tests catch it only if they fail twice, or are killed
// at a limit, and pass without it. So flaky tests, and tests that depend on each other, catch nothing.
func (m *mutation) passes(ctx context.Context, number int, trials []trial) bool {
	err := m.try(ctx, number, trials)
	if trials[0].test == "" { // seeds are deterministic
		return err == nil
	}
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.Exited() {
		err = m.try(ctx, number, trials)
	}
	return err == nil || m.try(ctx, 0, trials) != nil
}

// try runs some trials with a mutant. The limit of wall time is generous, so that a busy machine does not
// raise the score. Trials that are overdue probably hang, and leave their processor to the next ones.
func (m *mutation) try(ctx context.Context, number int, trials []trial) error {
	m.processors <- struct{}{}
	release := sync.OnceFunc(func() { <-m.processors })
	defer release()
	defer time.AfterFunc(time.Second+4*costOf(trials), release).Stop()
	ctx, stop := context.WithTimeout(ctx, time.Minute+40*costOf(trials))
	defer stop()
	return m.command(ctx, trials, fmt.Sprintf("%s=%d", mutate.MutantVariable, number)).Run()
}

// command returns the command for some tests of one suite, or for one trial of seeds.
func (m *mutation) command(ctx context.Context, trials []trial, variable string) *exec.Cmd {
	s := m.suites[trials[0].suite]
	args := []string{m.swarm, "swarm", "--jobs", "1", "--seeds", fmt.Sprint(seedsPerTrial), "--first", fmt.Sprint(trials[0].first),
		"--nodes", "12", "--least", "30s", "--most", "2m"}
	if trials[0].test != "" {
		var names []string
		for _, t := range trials {
			names = append(names, t.test)
		}
		args = []string{s.program, "-test.failfast", "-test.run", "^(" + strings.Join(names, "|") + ")$"}
	}
	limits := fmt.Sprintf("ulimit -v %d;", mostMemory)
	if cost := costOf(trials); cost > 0 {
		limits += fmt.Sprintf("ulimit -t %d;", 2+4*cost/time.Second)
	}
	c := exec.CommandContext(ctx, "sh", append([]string{"-c", limits + `exec "$0" "$@"`}, args...)...)
	c.Dir, c.Env = s.dir, append(os.Environ(), "GOMAXPROCS=1", "SELKIE_LONG=1", variable)
	return c
}
