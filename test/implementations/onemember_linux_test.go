package implementations

import (
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// seedVariable tells a process that runs a single member where the rest of its cluster is.
const seedVariable = "SELKIE_BENCH_SEED"

// BenchmarkOneMember reports what an idle member costs in a process of its own, as in a real
// deployment. The other 199 members of its cluster run in this process. The figures are medians of
// five samples. Run it with -benchtime 1x.
func BenchmarkOneMember(b *testing.B) {
	const size = 200
	run := func(library string, start starter) {
		b.Run(library, func(b *testing.B) {
			if os.Getenv(aloneVariable) == "" {
				others := start.crowd(b, size-1, joinPause)
				for _, m := range others {
					b.Cleanup(m.stop)
				}
				awaitAll(b, others)
				b.Setenv(seedVariable, others[0].addr)
			}
			alone(b, func() { benchOneMember(b, start, size) })
		})
	}
	run("memberlist", startMemberlist)
	run("selkie", startSelkie)
}

func benchOneMember(b *testing.B, start starter, size int) {
	const samples, period = 5, 10 * time.Second
	m := start(b, "measured", os.Getenv(seedVariable))
	defer m.stop()
	pass(10 * time.Second)
	var cpu, memory []float64
	for range samples {
		before := processorTime()
		pass(period)
		cpu = append(cpu, (processorTime()-before).Seconds()*1000/period.Seconds())
		memory = append(memory, residentMemory(b))
	}
	if known := m.known(); known != size {
		b.Fatalf("the member knows %d of %d members", known, size)
	}
	slices.Sort(cpu)
	slices.Sort(memory)
	b.ReportMetric(cpu[samples/2], "cpu-ms/s")
	b.ReportMetric(memory[samples/2], "resident-MB")
	b.ReportMetric(0, "ns/op")
}

// residentMemory returns the resident memory of this process in MB.
func residentMemory(b *testing.B) float64 {
	text, err := os.ReadFile("/proc/self/statm")
	if err != nil {
		b.Fatal(err)
	}
	pages, err := strconv.Atoi(strings.Fields(string(text))[1])
	if err != nil {
		b.Fatal(err)
	}
	return float64(pages*os.Getpagesize()) / 1e6
}
