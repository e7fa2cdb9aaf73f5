package replay

import (
	"flag"
	"fmt"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// A recorder is a test that keeps its log.
type recorder struct {
	testing.TB
	log       strings.Builder
	hasFailed bool
}

func (r *recorder) Log(args ...any)                 { fmt.Fprintln(&r.log, args...) }
func (r *recorder) Logf(format string, args ...any) { fmt.Fprintf(&r.log, format, args...) }
func (r *recorder) Failed() bool                    { return r.hasFailed }

func TestOnlySelectedStepsAreTakenAndAnnounced(t *testing.T) {
	plan := []Step{{1, "stop all"}, {2, "heal"}, {12, "writes"}}
	for selected, want := range map[string][]Step{"": plan, Select(plan[1:]): plan[1:], Select(nil): nil} {
		t.Setenv(StepsVariable, selected)
		r := &recorder{TB: t}
		var taken []Step
		for _, s := range plan {
			if Take(r, s.Number, s.Name) {
				taken = append(taken, s)
			}
		}
		assert.Equal(t, "taken steps", taken, want)
		assert.Equal(t, "announced steps", StepsIn(r.log.String()), want)
	}
}

func TestCommandIsLoggedAfterAFailureOrAPanicUnderGoTest(t *testing.T) {
	for name, test := range map[string]struct {
		seedVariable string
		run          func(*recorder)
		want         bool
	}{
		"success":                   {"", func(*recorder) {}, false},
		"failure":                   {"", func(r *recorder) { r.hasFailed = true }, true},
		"panic":                     {"", func(*recorder) { panic("deadlock") }, true},
		"failure under the command": {"7", func(r *recorder) { r.hasFailed = true }, false},
	} {
		t.Setenv(SeedVariable, test.seedVariable)
		r := &recorder{TB: t}
		func() {
			defer func() { recover() }()
			Test{Package: "./p"}.Run(r, 7, func() { test.run(r) })
		}()
		assert.Equal(t, name, strings.Contains(r.log.String(), "go run ./internal/tools/repeat -first 7 "), test.want)
	}
}

func TestCommandKeepsTheFlagsThatChangeARun(t *testing.T) {
	t.Setenv(StepsVariable, "")
	flags := flag.NewFlagSet("", flag.ContinueOnError)
	for _, name := range []string{"with", "without", "seeds", "plant"} {
		flags.String(name, "", "")
	}
	assert.Must(t, flags.Parse([]string{"-with", "it's late", "-seeds", "500", "-plant", "3"}))
	test := Test{Package: "./p", Args: []string{"-seed", "{}"}, Flags: []string{"with", "without"}, Bugs: "list.txt"}
	assert.Equal(t, "command", test.command(7, flags),
		`go run ./internal/tools/repeat -first 7 -schedules 20 -bugs list.txt ./p -seed {} -plant=3 '-with=it'\''s late'`)
}
