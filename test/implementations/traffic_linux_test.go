package implementations

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// BenchmarkTraffic measures what one of six idle members sends with and without held streams, as
// its system counts it: with headers and keep-alives. It has the requirements of
// BenchmarkDetection. Run it with -benchtime 1x.
func BenchmarkTraffic(b *testing.B) {
	const size, measured = 6, 100 * time.Second
	with := newClustersOf(b, size, options{}, "selkie")
	without := newClustersOf(b, size, options{NoStreams: true}, "selkie")
	pass(30 * time.Second)
	for b.Loop() {
		first, second := with.bytesSent(b), without.bytesSent(b)
		pass(measured)
		b.ReportMetric((with.bytesSent(b)-first)/size/measured.Seconds(), "with-B/s")
		b.ReportMetric((without.bytesSent(b)-second)/size/measured.Seconds(), "without-B/s")
	}
	b.ReportMetric(0, "ns/op")
}

// bytesSent returns the bytes of all IPv4 packets that the machines have sent.
func (c *clusters) bytesSent(tb testing.TB) (sum float64) {
	tb.Helper()
	for _, l := range c.members["selkie"] {
		text, err := os.ReadFile(fmt.Sprintf("/proc/%d/net/netstat", l.process.PID()))
		if err != nil {
			tb.Fatal(err)
		}
		var table [][]string // a row of names, and one of values
		for line := range strings.Lines(string(text)) {
			if strings.HasPrefix(line, "IpExt:") {
				table = append(table, strings.Fields(line))
			}
		}
		sent, err := strconv.ParseFloat(table[1][slices.Index(table[0], "OutOctets")], 64)
		if err != nil {
			tb.Fatal(err)
		}
		sum += sent
	}
	return sum
}
