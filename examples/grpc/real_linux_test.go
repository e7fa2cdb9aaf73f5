package main

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/agenttest"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/netns"
)

// With -v these tests print how many calls were made, and how many failed.

var outage = flag.Duration("outage", 0, "how long the caller stays without gossip after it has declared all servers down")

const (
	numServers = 3
	callerHost = numServers + 1 // The host before it is for a new server.
)

// A site has a caller and some servers, each in a network namespace.
type site struct {
	t       *testing.T
	network *netns.Network
	caller  *agenttest.Process
}

func skipUnlessReal(t *testing.T) {
	t.Helper()
	if os.Getenv("SELKIE_REAL") == "" {
		t.Skip("a busy machine can fail it: set SELKIE_REAL=1")
	}
}

func newSite(t *testing.T) *site {
	t.Helper()
	skipUnlessReal(t)
	t.Parallel()
	return &site{t: t, network: netns.New(t, callerHost+1)}
}

func seeds() (all []string) {
	for host := range numServers {
		all = append(all, netns.Host(host).String())
	}
	return all
}

func (s *site) run(host int, path string, args ...string) *agenttest.Process {
	cmd := &exec.Cmd{Path: path, Args: args, SysProcAttr: &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}}
	return agenttest.StartIn(s.t, fmt.Sprint(args[0], " ", host), cmd, s.network.Ports[host].Do)
}

func (s *site) start(program string, host int) *agenttest.Process {
	return s.run(host, "/proc/self/exe", append([]string{program, netns.Host(host).String()}, seeds()...)...)
}

// startAll starts the servers, and the caller when they have formed a cluster.
func (s *site) startAll(startServer func(host int) *agenttest.Process) (servers []*agenttest.Process) {
	for host := range numServers {
		servers = append(servers, startServer(host))
	}
	s.start("waiter", callerHost).Wait()
	s.caller = s.start("caller", callerHost)
	for host := range numServers {
		s.awaitAnswers(host, time.Time{})
	}
	return servers
}

func (s *site) startEmbedding(host int) *agenttest.Process { return s.start("server", host) }

func unless(holds bool, otherwise string) error {
	if holds {
		return nil
	}
	return errors.New(otherwise)
}

func (s *site) records() (all []record) {
	for line := range strings.Lines(s.caller.Stdout()) {
		var r record
		if json.Unmarshal([]byte(line), &r) == nil { // The last line may be incomplete.
			all = append(all, r)
		}
	}
	return all
}

// await returns the first record that meets a condition. It reads each line once.
func (s *site) await(what string, meets func(record) bool) (found record) {
	s.t.Helper()
	read := 0
	s.caller.Await(*outage+2*time.Minute, func() error {
		for line := range strings.Lines(s.caller.Stdout()[read:]) {
			found = record{}
			if !strings.HasSuffix(line, "\n") {
				break
			}
			read += len(line)
			assert.Must(s.t, json.Unmarshal([]byte(line), &found))
			if meets(found) {
				return nil
			}
		}
		return errors.New("no record of " + what)
	})
	return found
}

func (s *site) awaitTime(end time.Time) {
	s.await("that time", func(r record) bool { return r.Began.After(end) })
}

func (s *site) awaitAnswers(host int, since time.Time) {
	for _, lane := range []string{"gRPC", "HTTP"} {
		s.await("an answer", func(r record) bool { return r.Lane == lane && r.Server == netns.Host(host) && r.Began.After(since) })
	}
}

// awaitLoss returns when the caller's node has learnt that a server is not usable.
func (s *site) awaitLoss(host int, since time.Time) time.Time {
	return s.await("the loss", func(r record) bool {
		return r.Lane == "" && r.Began.After(since) && !slices.Contains(r.Usable, netns.Host(host))
	}).Began
}

// wantNoFailure checks the calls that began from a time on, and logs the numbers of all.
func (s *site) wantNoFailure(since time.Time) {
	s.t.Helper()
	s.awaitTime(time.Now().Add(time.Second)) // so that pending calls have timed out
	calls, failed := make(map[string]int), make(map[string]int)
	for _, r := range s.records() {
		calls[r.Lane]++
		if r.Error == "" {
			continue
		}
		failed[r.Lane]++
		if !r.Began.Before(since) && failed[r.Lane] < 20 {
			s.t.Errorf("%s at %s: %s", r.Lane, r.Began.Format(time.StampMilli), r.Error)
		}
	}
	delete(calls, "")
	for _, lane := range slices.Sorted(maps.Keys(calls)) {
		s.t.Logf("%s: %d of %d calls failed", lane, failed[lane], calls[lane])
	}
}

// wantShare checks that a server got at least half of an equal share of the calls in its third
// second.
func (s *site) wantShare(host int, started time.Time, servers int) {
	s.t.Helper()
	s.awaitTime(started.Add(3 * time.Second))
	calls, own := make(map[string]int), make(map[string]int)
	for _, r := range s.records() {
		if age := r.Began.Sub(started); r.Lane == "" || age < 2*time.Second || age >= 3*time.Second {
			continue
		}
		calls[r.Lane]++
		if r.Server == netns.Host(host) {
			own[r.Lane]++
		}
	}
	s.t.Logf("in its third second, server %d got %v of %v", host, own, calls)
	// Single lanes have too few calls for a test that must not fail by chance.
	for _, lane := range []string{"gRPC", "HTTP"} {
		if got, all := own[lane]+own[lane+" by key"], calls[lane]+calls[lane+" by key"]; got == 0 || 2*servers*got < all {
			s.t.Errorf("that is too little over %s", lane)
		}
	}
}

func TestStartAndRollingRestartFailNoCall(t *testing.T) {
	s := newSite(t)
	servers := s.startAll(s.startEmbedding)
	started := time.Now()
	s.startEmbedding(numServers)
	s.wantShare(numServers, started, numServers+1)
	for host, p := range servers {
		p.Stop()
		started = time.Now()
		s.startEmbedding(host)
		s.awaitAnswers(host, started)
	}
	s.wantShare(numServers-1, started, numServers+1)
	s.wantNoFailure(time.Time{})
}

func TestCallerWithoutGossipFailsNoCall(t *testing.T) {
	s := newSite(t)
	s.startAll(s.startEmbedding)
	cut := time.Now()
	s.network.Ports[callerHost].Filter(t, "inet", "input", "th sport 7946 drop", "th dport 7946 drop")
	lost := s.await("the loss of all", func(r record) bool { return r.Lane == "" && r.Began.After(cut) && len(r.Usable) == 0 }).Began
	s.awaitTime(lost.Add(*outage))
	t.Logf("the caller was without gossip for %v", time.Since(cut).Round(time.Second))
	repaired := time.Now()
	s.network.Ports[callerHost].Filter(t, "inet", "input")
	s.await("the return of all", func(r record) bool { return r.Began.After(repaired) && len(r.Usable) == numServers })
	s.wantNoFailure(time.Time{})
}

func TestCallsAvoidAServerOnceTheNodeKnowsOfItsFailure(t *testing.T) {
	for name, signal := range map[string]syscall.Signal{"killed": syscall.SIGKILL, "failing": syscall.SIGUSR1} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			servers := s.startAll(s.startEmbedding)
			failed := time.Now()
			servers[1].Signal(signal)
			learnt := s.awaitLoss(1, failed)
			t.Logf("the node learnt of it after %v", learnt.Sub(failed).Round(time.Millisecond))
			s.awaitTime(learnt.Add(time.Second))
			s.wantNoFailure(learnt.Add(100 * time.Millisecond))
		})
	}
}

func TestRestartOfAllAgentsFailsNoCall(t *testing.T) {
	skipUnlessReal(t)
	// The other tests wait until this one calls newSite, so the compiler does not slow their calls
	// down.
	dir := t.TempDir()
	command := filepath.Join(dir, "selkie")
	build := exec.CommandContext(t.Context(), "go", "build", "-o", command, "./cmd/selkie")
	build.Dir, build.Env = "../..", append(os.Environ(), "GOWORK=auto")
	output, err := build.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	s := newSite(t)
	startAgent := func(host int) *agenttest.Process {
		own := filepath.Join(dir, fmt.Sprint(host))
		return s.run(host, command, strings.Fields(fmt.Sprintf(
			"selkie agent --insecure --name agent-%d --bind %v --join %s --data-dir %s --admin unix://%[4]s.sock --service greeter=9000 --service web=8000 --check web=tcp://%[2]v:8000",
			host, netns.Host(host), strings.Join(seeds(), " --join "), own))...)
	}
	agents := s.startAll(func(host int) *agenttest.Process {
		s.start("plain", host)
		return startAgent(host)
	})
	for _, together := range [][]int{{0}, {1}, {2}, {0, 1, 2}} {
		stopped := time.Now()
		for _, host := range together {
			agents[host].Signal(syscall.SIGUSR2)
		}
		for _, host := range together {
			agents[host].Wait()
			s.awaitLoss(host, stopped)
		}
		s.awaitTime(time.Now().Add(time.Second / 2))
		started := time.Now()
		for _, host := range together {
			agents[host] = startAgent(host)
		}
		s.await("the return", func(r record) bool { return r.Began.After(started) && len(r.Usable) == numServers })
	}
	s.wantNoFailure(time.Time{})
}

func TestExampleRunsAsItsCommentSays(t *testing.T) {
	s := newSite(t)
	server := s.run(0, "/proc/self/exe", "example", "serve", ":7946")
	server.Await(time.Minute, func() error { return unless(strings.Contains(server.Output(), "started"), "it has not started") })
	client := s.run(0, "/proc/self/exe", "example", "call", ":7948", "localhost:7946")
	client.Await(time.Minute, func() error { return unless(strings.Count(client.Stdout(), "\n") >= 2, "it has not called") })
	first := slices.Collect(strings.Lines(client.Stdout()))[:2]
	assert.Equal(t, "answers in "+fmt.Sprint(first), strings.Count(fmt.Sprint(first), "error <nil>"), 2)
	client.Stop()
	server.Stop()
}
