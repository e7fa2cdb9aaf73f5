//go:build linux

// Command peers measures the CPU time of an encrypted request between two processes, with selkie,
// gRPC, NATS and net/http. Run it under .ci/peers, which builds nats-server.
//
// Each system has a server and a client, which are copies of this program. The time is that of all
// processes, including the broker of NATS. The systems take turns for several rounds, so that they
// meet the same load, and the table has the medians. Latencies mean little unless the machine is
// idle.
package main

import (
	"flag"
	"fmt"
	"io"
	"log"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/selkie-go/selkie/internal/dev/certtest"
)

var (
	ours    = flag.String("systems", "selkie,selkie-tls", "the systems to measure; NAME@PROGRAM uses another build of this program")
	peers   = flag.String("peers", "grpc,grpc-tuned,nats,http", "the systems whose cheapest the ratios refer to")
	kinds   = flag.String("kinds", "request", "request, message, or both")
	sizes   = flag.String("sizes", "64,4000,60000", "the bytes of a payload")
	callers = flag.String("callers", "1,16,640", "the numbers of calls at once")
	handler = flag.Duration("handler", 0, "how long a server sleeps before it answers a request")
	length  = flag.Duration("time", time.Second/2, "the length of one measurement")
	rounds  = flag.Int("rounds", 5, "the measurements of each cell")
	profile = flag.String("profile", "", "the prefix of files for CPU profiles")

	role    = flag.String("role", "", "server or client, for the program's own copies")
	address = flag.String("address", "", "the address of the broker or the server, for the program's own copies")
	dir     = flag.String("dir", "", "the directory of the certificates, for the program's own copies")
)

func main() {
	flag.Parse()
	if *role != "" {
		runChild(systems[*ours], os.Stdin, os.Stdout)
		return
	}
	compare(os.Stdout)
}

func check(err error) {
	if err != nil {
		log.Panic(*role, " ", *ours, ": ", err)
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

func list(values string) []string {
	return strings.FieldsFunc(values, func(c rune) bool { return c == ',' })
}

func compare(out io.Writer) {
	*dir = must(os.MkdirTemp("", "peers"))
	defer func() { check(os.RemoveAll(*dir)) }()
	ca := certtest.NewCA("peers")
	ca.Issue(certtest.Member()).Write(*dir, ca)
	var all []*pair
	for _, name := range slices.Concat(list(*ours), list(*peers)) {
		p := startPair(name)
		defer p.stop()
		all = append(all, p)
	}
	table := tabwriter.NewWriter(out, 9, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(table, "kind\tbytes\tcallers\tsystem\tCPU µs\t÷ best\tp50 µs\tp99 µs\tfailed\t")
	for _, kind := range list(*kinds) {
		for _, size := range list(*sizes) {
			for _, count := range list(*callers) {
				printCell(table, all, workload{
					IsRequest: kind == "request", Length: *length,
					Size: must(strconv.Atoi(size)), Callers: must(strconv.Atoi(count)),
				})
			}
		}
	}
	table.Flush()
}

// printCell measures one workload with all systems.
func printCell(table io.Writer, all []*pair, w workload) {
	results := make([][]result, len(all))
	for round := range 1 + *rounds {
		for i, p := range all {
			if r := p.measure(w); round > 0 { // The first round opens connections and grows buffers.
				results[i] = append(results[i], r)
			}
		}
	}
	cpu := func(r result) float64 { return micros(r.cpu) / float64(r.Succeeded) }
	best := math.Inf(1)
	for _, ofPeer := range results[len(list(*ours)):] {
		best = min(best, median(ofPeer, cpu))
	}
	kind := "message"
	if w.IsRequest {
		kind = "request"
	}
	for i, p := range all {
		failed := 0
		for _, r := range results[i] {
			failed += r.Failed
		}
		fmt.Fprintf(table, "%s\t%d\t%d\t%s\t%.1f\t%.2f\t%.0f\t%.0f\t%d\t\n",
			kind, w.Size, w.Callers, p.name, median(results[i], cpu), median(results[i], cpu)/best,
			median(results[i], func(r result) float64 { return micros(r.P50) }),
			median(results[i], func(r result) float64 { return micros(r.P99) }), failed)
	}
}

func micros(d time.Duration) float64 { return d.Seconds() * 1e6 }

func median(results []result, of func(result) float64) float64 {
	var values []float64
	for _, r := range results {
		values = append(values, of(r))
	}
	slices.Sort(values)
	return values[len(values)/2]
}
