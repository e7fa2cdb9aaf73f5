//go:build unix

package implementations

import (
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// aloneVariable is set in the environment of a process that runs a single benchmark.
const aloneVariable = "SELKIE_BENCH_ALONE"

// alone runs a benchmark once in a process of its own, and reports its metrics. A library that was
// stopped leaves timers and memory behind, which would count for or against the next one.
func alone(b *testing.B, benchmark func()) {
	if os.Getenv(aloneVariable) != "" {
		benchmark()
		return
	}
	pattern := "^" + strings.ReplaceAll(regexp.QuoteMeta(b.Name()), "/", "$/^") + "$"
	child := exec.CommandContext(b.Context(), os.Args[0], "-test.run=^$", "-test.bench="+pattern, "-test.benchtime=1x", "-test.short="+strconv.FormatBool(testing.Short()))
	child.Env = append(os.Environ(), aloneVariable+"=1")
	out, err := child.CombinedOutput()
	metrics := metricsOf(b.Name(), string(out))
	if err != nil || len(metrics) == 0 {
		b.Fatalf("no result (%v):\n%s", err, out)
	}
	b.ReportMetric(0, "ns/op")
	for unit, value := range metrics {
		b.ReportMetric(value, unit)
	}
}

// metricsOf returns the metrics of a benchmark by unit, from the output of go test.
func metricsOf(name, out string) map[string]float64 {
	metrics := make(map[string]float64)
	for line := range strings.Lines(out) {
		if !strings.HasPrefix(line, name) {
			continue
		}
		fields := strings.Fields(line)
		for i := 3; i < len(fields); i += 2 { // after the name and the number of runs
			if value, err := strconv.ParseFloat(fields[i-1], 64); err == nil {
				metrics[fields[i]] = value
			}
		}
	}
	return metrics
}
