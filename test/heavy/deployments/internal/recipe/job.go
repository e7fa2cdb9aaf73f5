package recipe

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// HandoverLimit is the longest time from the end of a command that was stopped to the start of the
// next one.
const HandoverLimit = 2 * time.Second

// Job returns a script to run under a lease. It pipes a line to the command sink when it starts and
// when it ends. After SIGTERM it needs longer to end than a lease lasts without an agent.
func Job(sink string) string {
	return `#!/bin/sh
say() { read -r now _ </proc/uptime; echo "$1 $PLACE $SELKIE_LEASE_TOKEN $now" | ` + sink + `; }
trap 'sleep 5; say end; exit 143' TERM
say start
sleep 3600 &
wait
`
}

// A Run is one execution of a [Job].
type Run struct {
	Place      string // the job's variable PLACE
	Token      uint64
	Start, End time.Duration // since the machine booted; End is 0 unless the job has ended by itself
}

// Runs parses the lines of all jobs. It ends the test if runs overlap or a token does not rise.
func Runs(t *testing.T, lines string) (runs []Run) {
	t.Helper()
	for line := range strings.Lines(lines) {
		var (
			event   string
			run     Run
			seconds float64
		)
		_, err := fmt.Sscan(line, &event, &run.Place, &run.Token, &seconds)
		now, last := time.Duration(seconds*float64(time.Second)).Round(time.Millisecond), len(runs)-1
		switch {
		case err == nil && event == "start" && (last < 0 || runs[last].Token < run.Token):
			run.Start = now
			runs = append(runs, run)
		case err == nil && event == "end" && last >= 0 && runs[last].Token == run.Token:
			runs[last].End = now
		default:
			t.Fatalf("unexpected line %q in:\n%s", line, lines)
		}
	}
	return runs
}

// AwaitRuns waits until at least count runs have started and the last one still runs, and returns
// them.
func AwaitRuns(t *testing.T, count int, lines func() string) (runs []Run) {
	t.Helper()
	Eventually(t, Patience, func() error {
		runs = Runs(t, lines())
		if len(runs) < count || runs[len(runs)-1].End != 0 {
			return fmt.Errorf("want %d runs, of which the last goes on: %v", count, runs)
		}
		return nil
	})
	return runs
}

// WantCleanHandovers checks that each run but the last had the time to end, and was succeeded at
// once.
func WantCleanHandovers(t *testing.T, runs []Run) {
	t.Helper()
	for i, next := range runs[1:] {
		previous := runs[i]
		switch gap := next.Start - previous.End; {
		case previous.End == 0:
			t.Errorf("the job on %s was killed", previous.Place)
		case gap > HandoverLimit:
			t.Errorf("the handover from %s to %s took %v, want at most %v", previous.Place, next.Place, gap, HandoverLimit)
		default:
			t.Logf("the handover from %s to %s took %v", previous.Place, next.Place, gap)
		}
	}
}
