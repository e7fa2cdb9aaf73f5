package agenttest

import (
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"testing"
)

// Part returns what the group of a pattern matches in a text. ^ and $ match at each line.
func Part(t testing.TB, text, pattern string) string {
	t.Helper()
	found := regexp.MustCompile("(?m)" + pattern).FindStringSubmatch(text)
	if found == nil {
		t.Fatalf("nothing matches %s", pattern)
	}
	return found[1]
}

// ProgramPath returns where a program is. The test is skipped without it.
func ProgramPath(t testing.TB, name string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	if err != nil {
		t.Skip(err)
	}
	return path
}

// AwaitMatch waits until the output matches a pattern. ^ and $ match at each line.
func (p *Process) AwaitMatch(pattern string) {
	p.t.Helper()
	want := regexp.MustCompile("(?m)" + pattern)
	p.Await(timeout/2, func() error {
		if !want.MatchString(p.Output()) {
			return fmt.Errorf("%q does not say %s", p.Cmd.Args, pattern)
		}
		return nil
	})
}

// Samples are the measurements of a benchmark, by unit.
type Samples map[string][]float64

// Add adds a measurement.
func (s Samples) Add(unit string, value float64) { s[unit] = append(s[unit], value) }

// Report reports the median and the maximum for each unit.
func (s Samples) Report(b *testing.B) {
	b.ReportMetric(0, "ns/op")
	for unit, values := range s {
		slices.Sort(values)
		b.ReportMetric(values[len(values)/2], "median-"+unit)
		b.ReportMetric(values[len(values)-1], "max-"+unit)
	}
}
