package netns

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
)

// With SELKIE_LONG=1 and -v this prints the figures of docs/performance.md.
func TestWriterOnANarrowLinkSendsOneCopyToEachMember(t *testing.T) {
	if os.Getenv("SELKIE_REAL") == "" {
		t.Skip("a busy machine can fail it: run make real")
	}
	const valueSize = 60_000
	members, queues := 6, []string{"2s"}
	if os.Getenv("SELKIE_LONG") != "" {
		members, queues = 30, []string{"50ms", "400ms", "2s"}
	}
	for _, queue := range queues {
		t.Run("queue of "+queue, func(t *testing.T) {
			network := New(t, members)
			all := startMembers(t, network)
			writer, upload := all[1], network.Ports[1]
			upload.Run(t, "", "tc", "qdisc", "add", "dev", "eth0", "root", "tbf", "rate", "512kbit", "burst", "4kb", "latency", queue)

			began := time.Now()
			assert.Must(t, writer.Send("write", strconv.Itoa(valueSize)))
			awaitReports(t, all, func(r *Report) bool { return r.Stats.MapEntries == 1 })
			awaitReports(t, all[1:2], func(r *Report) bool { return r.Stats.PendingWrites == 0 })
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

// startMembers starts a member with the default timing at each port, and waits until all know each other.
func startMembers(t *testing.T, network *Network) (all []*Process) {
	key := selkie.NewKey().Reveal()
	for i, port := range network.Ports {
		p, err := port.Start(program{Bind: addr(i), Seeds: []string{addr(0).String()}, Key: key, Name: fmt.Sprint("member-", i)}, io.Discard, func(Line) {})
		assert.Must(t, err)
		t.Cleanup(p.Kill)
		all = append(all, p)
	}
	awaitReports(t, all, func(r *Report) bool { return len(r.Members) == len(all) })
	return all
}

func reportOf(t *testing.T, p *Process) *Report {
	t.Helper()
	r, err := p.Report(10 * time.Second)
	assert.Must(t, err)
	return r
}

func awaitReports(t *testing.T, all []*Process, holds func(*Report) bool) {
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
func bytesSent(t *testing.T, port *Namespace) int {
	t.Helper()
	var disciplines []struct{ Bytes int }
	assert.Must(t, json.Unmarshal([]byte(port.Run(t, "", "tc", "-s", "-j", "qdisc", "show", "dev", "eth0")), &disciplines))
	return disciplines[0].Bytes
}
