// Package replay connects a test that draws a plan from a seed with the command
// internal/tools/repeat.
//
// The test asks [Take] before each step of its plan, which lets the command shrink a failure. It
// runs each seed with [Test.Run], so that a failure under "go test" prints how to replay it.
package replay

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// These environment variables pass from the command to the test.
const (
	// SeedVariable has the seed of the runtime's choices. It is not set under "go test".
	SeedVariable = "SELKIE_SEED"
	// StepsVariable has the numbers of the steps to take, separated by commas, or "none". If it is
	// empty, all are taken.
	StepsVariable = "SELKIE_STEPS"
)

// A Step is a part of a plan that can be left out.
type Step struct {
	Number int // its place in the whole plan
	Name   string
}

// String returns the line that announces the step.
func (s Step) String() string { return fmt.Sprintf("step %d of the plan: %s", s.Number, s.Name) }

var announcement = regexp.MustCompile(`(?m)\bstep (\d{1,9}) of the plan: (.*)$`)

// Take reports whether the test should take a step, and announces the step in the log if so. What a
// step draws must not depend on whether the other steps are taken.
func Take(t testing.TB, number int, name string) bool {
	t.Helper()
	selected := os.Getenv(StepsVariable)
	if selected != "" && !slices.Contains(strings.Split(selected, ","), strconv.Itoa(number)) {
		return false
	}
	t.Log(Step{number, name})
	return true
}

// StepsIn returns the steps that the output of a test announces.
func StepsIn(output string) (steps []Step) {
	for _, match := range announcement.FindAllStringSubmatch(output, -1) {
		number, _ := strconv.Atoi(match[1]) // Nine digits always fit.
		steps = append(steps, Step{number, match[2]})
	}
	return steps
}

// Select returns the value of [StepsVariable] with which a test takes only the given steps.
func Select(steps []Step) string {
	if len(steps) == 0 {
		return "none"
	}
	var numbers []string
	for _, s := range steps {
		numbers = append(numbers, strconv.Itoa(s.Number))
	}
	return strings.Join(numbers, ",")
}

// A Test says how the command runs one seed of a test.
type Test struct {
	Package string   // relative to the top of the tree, such as ./leader
	Args    []string // select the test and one seed, for which {} stands
	Flags   []string // the names of the test's other flags that change a run
	Bugs    string   // the list of package mutate that the flag -plant refers to
}

// Run calls a function that tests a seed. If that fails or panics under "go test", Run logs the
// command that replays the plan. The failure may depend on an order of goroutines that nobody has
// recorded, so the command tries several.
func (test Test) Run(t testing.TB, seed uint64, run func()) {
	hasReturned := false
	defer func() {
		if (t.Failed() || !hasReturned) && os.Getenv(SeedVariable) == "" {
			t.Logf("Replay and shrink this plan at the top of the tree with:\n%s", test.command(seed, flag.CommandLine))
		}
	}()
	run()
	hasReturned = true
}

func (test Test) command(seed uint64, flags *flag.FlagSet) string {
	own, ofTest := []string{"-first", fmt.Sprint(seed), "-schedules", "20"}, slices.Clone(test.Args)
	if steps := os.Getenv(StepsVariable); steps != "" {
		own = append(own, "-steps", steps)
	}
	flags.Visit(func(f *flag.Flag) {
		if f.Name == "plant" {
			own = append(own, "-bugs", test.Bugs)
		}
		if f.Name == "plant" || slices.Contains(test.Flags, f.Name) {
			ofTest = append(ofTest, "-"+f.Name+"="+f.Value.String())
		}
	})
	return Command(slices.Concat(own, []string{test.Package}, ofTest)...)
}

// plainWord matches the arguments that a shell passes on unchanged.
var plainWord = regexp.MustCompile(`^([\w./,:=-]+|\{\})$`)

// Command returns the line for a shell that runs the command with some arguments.
func Command(args ...string) string {
	words := []string{"go run ./internal/tools/repeat"}
	for _, arg := range args {
		if !plainWord.MatchString(arg) {
			arg = "'" + strings.ReplaceAll(arg, "'", `'\''`) + "'"
		}
		words = append(words, arg)
	}
	return strings.Join(words, " ")
}
