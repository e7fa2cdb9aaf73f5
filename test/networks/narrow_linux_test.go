package networks

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/netns"
)

// With SELKIE_LONG=1 and -v this prints the figures of docs/internals/experiments.md.
func TestWriterOnANarrowLinkSendsOneCopyToEachMember(t *testing.T) {
	if os.Getenv("SELKIE_REAL") == "" {
		t.Skip("a busy machine can fail it: run make real")
	}
	const valueSize = 60_000
	members, queues := 6, []string{"2s"}
	if long.Enabled() {
		members, queues = 30, []string{"50ms", "400ms", "2s"}
	}
	for _, queue := range queues {
		t.Run("queue of "+queue, func(t *testing.T) {
			network := netns.New(t, members)
			all := startMembers(t, network)
			writer, upload := all[1], network.Ports[1]
			upload.Run(t, "", "tc", "qdisc", "add", "dev", "eth0", "root", "tbf", "rate", "512kbit", "burst", "4kb", "latency", queue)

			began := time.Now()
			assert.Must(t, writer.Send("write", strconv.Itoa(valueSize)))
			awaitReports(t, all, func(r *netns.Report) bool { return r.Stats.MapEntries == 1 })
			awaitReports(t, all[1:2], func(r *netns.Report) bool { return r.Stats.PendingWrites == 0 })
			took := time.Since(began)
			endure(2 * time.Second) // for suspicions, and for copies that are still on their way

			copies := float64(bytesSent(t, upload)) / float64((members-1)*valueSize)
			t.Logf("%.2f copies for each member, with headers and probes, in %.1f s", copies, took.Seconds())
			if copies > 1.3 {
				t.Errorf("the writer has sent %.2f copies for each member", copies)
			}
			for _, p := range all {
				r := reportOf(t, p)
				if s := r.Stats.Protocol; s.Refutations > 0 || s.ProbesFailed > 0 || len(r.Problems) > 0 {
					t.Errorf("a member has %d refutations, %d failed probes and the problems %q", s.Refutations, s.ProbesFailed, r.Problems)
				}
			}
		})
	}
}

// A requestLoad is some callers that each make a number of requests of one size, one after another.
type requestLoad struct{ callers, count, size int }

// With SELKIE_LONG=1 and -v this prints the figures of docs/internals/experiments.md.
func TestRequestsThroughANarrowLinkAllArrive(t *testing.T) {
	if os.Getenv("SELKIE_REAL") == "" {
		t.Skip("a busy machine can fail it: run make real")
	}
	loads, queues := []requestLoad{{4, 1, 50_000}}, []string{"400ms"}
	if long.Enabled() {
		loads, queues = []requestLoad{{4, 5, 50_000}, {8, 1, 50_000}, {20, 1, 50_000}, {8, 100, 1000}, {64, 12, 1000}}, []string{"50ms", "400ms", "2s"}
	}
	for _, load := range loads {
		for _, queue := range queues {
			t.Run(fmt.Sprintf("%d callers with %d bytes, queue of %s", load.callers, load.size, queue), func(t *testing.T) {
				t.Parallel()
				requestThroughANarrowLink(t, load, queue)
			})
		}
	}
}

func requestThroughANarrowLink(t *testing.T, load requestLoad, queue string) {
	network := netns.New(t, 5)
	all := startMembers(t, network)
	caller, upload := all[1], network.Ports[1]
	upload.Run(t, "", "tc", "qdisc", "add", "dev", "eth0", "root", "tbf", "rate", "256kbit", "burst", "4kb", "latency", queue)

	began, total := time.Now(), load.callers*load.count
	assert.Must(t, caller.Send("ask", fmt.Sprint(load.callers, load.count, load.size)))
	awaitReports(t, all[1:2], func(r *netns.Report) bool { return r.Answered+r.Failed == total })
	took, r := time.Since(began), reportOf(t, caller)

	copies := float64(bytesSent(t, upload)) / float64(total*load.size)
	t.Logf("%.2f copies of each request, with headers and probes, in %.1f s; %d refutations; problems: %q",
		copies, took.Seconds(), r.Stats.Protocol.Refutations, r.Problems)
	assert.Equal(t, "failed requests", r.Failed, 0)
	if copies > 2 {
		t.Errorf("the caller has sent %.2f copies of each request", copies)
	}
}

// startMembers starts a member with the default timing at each port, and waits until all know each
// other and are ready. A member that still joins would get a write twice, because it also copies
// the maps.
func startMembers(t *testing.T, network *netns.Network) (all []*netns.Process) {
	key := selkie.NewKey().Reveal()
	for i, port := range network.Ports {
		p, err := port.Start(program{Bind: addr(i), Seeds: []string{addr(0).String()}, Key: key, Name: fmt.Sprint("member-", i)}, io.Discard, func(netns.Line) {})
		assert.Must(t, err)
		t.Cleanup(p.Kill)
		all = append(all, p)
	}
	awaitReports(t, all, func(r *netns.Report) bool { return len(r.Members) == len(all) && r.IsReady })
	return all
}

func reportOf(t *testing.T, p *netns.Process) *netns.Report {
	t.Helper()
	r, err := p.Report(10 * time.Second)
	assert.Must(t, err)
	return r
}

func awaitReports(t *testing.T, all []*netns.Process, holds func(*netns.Report) bool) {
	t.Helper()
	deadline := time.Now().Add(2 * time.Minute)
	for _, p := range all {
		for r := reportOf(t, p); !holds(r); r = reportOf(t, p) {
			if time.Now().After(deadline) {
				t.Fatalf("after two minutes, a member still reports %+v", r)
			}
			endure(100 * time.Millisecond)
		}
	}
}

// bytesSent returns how many bytes have passed the queueing discipline of a port.
func bytesSent(t *testing.T, port *netns.Namespace) int {
	t.Helper()
	var disciplines []struct{ Bytes int }
	assert.Must(t, json.Unmarshal([]byte(port.Run(t, "", "tc", "-s", "-j", "qdisc", "show", "dev", "eth0")), &disciplines))
	return disciplines[0].Bytes
}
