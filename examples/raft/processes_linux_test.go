package main

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/agenttest"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

// TestMain lets the test binary stand in for the program.
func TestMain(m *testing.M) {
	if os.Getenv("RAFT_RUN_MAIN") != "" {
		main()
		return
	}
	os.Exit(m.Run())
}

// A process runs the program.
type process struct {
	*agenttest.Process
	name, dir    string
	member, raft string // addresses
}

// newProcess prepares a server with unused ports at an IP address.
func newProcess(t *testing.T, name, ip string) *process {
	var addrs [2]string
	for i := range addrs {
		l, err := net.Listen("tcp", ip+":0")
		assert.Must(t, err)
		defer l.Close()
		addrs[i] = l.Addr().String()
	}
	return &process{name: name, dir: t.TempDir(), member: addrs[0], raft: addrs[1]}
}

func (p *process) start(t *testing.T, args ...string) {
	flags := []string{"-name", p.name, "-dir", p.dir, "-bind", p.member, "-raft", p.raft, "-grace", "2s"}
	cmd := exec.Command(os.Args[0], append(flags, args...)...)
	cmd.Env = append(os.Environ(), "RAFT_RUN_MAIN=1")
	p.Process = agenttest.Start(t, p.name+" at "+p.member, cmd)
}

// awaitVoters waits until all of some servers name one of them as the leader, and exactly them as
// the voters. It returns the leader and the others.
func awaitVoters(t *testing.T, living ...*process) (leader *process, followers []*process) {
	t.Helper()
	var want []string
	for _, p := range living {
		want = append(want, p.name+"@"+p.raft)
	}
	slices.Sort(want)
	agenttest.Eventually(t, 30*time.Second, func() error {
		var lines []string
		for _, p := range living {
			output := strings.TrimSpace(p.Stdout())
			lines = append(lines, output[strings.LastIndex(output, "\n")+1:])
		}
		for i, p := range living {
			line := fmt.Sprintf("leader %q, voters %v", p.name, want)
			if slices.Equal(lines, slices.Repeat([]string{line}, len(living))) {
				leader, followers = p, slices.Concat(living[:i], living[i+1:])
				return nil
			}
		}
		return fmt.Errorf("want a leader and the voters %v, but the servers say\n%s", want, strings.Join(lines, "\n"))
	})
	return leader, followers
}

func TestVotersAreTheLivingProcesses(t *testing.T) {
	if os.Getenv("SELKIE_REAL") == "" {
		t.Skip("a busy machine can fail it: set SELKIE_REAL=1")
	}
	situations := []struct {
		name string
		run  func(t *testing.T, subnet string, leader, second, third *process)
	}{
		{"a server returns at a new address", func(t *testing.T, subnet string, leader, second, third *process) {
			moved := newProcess(t, third.name, subnet+"4")
			moved.dir = third.dir
			third.Kill()
			moved.start(t, leader.member)
			awaitVoters(t, leader, second, moved)

			// This removal needs the vote of the moved server, and comes after the grace period of
			// its old address.
			second.Kill()
			awaitVoters(t, leader, moved)
		}},
		{"all servers return at new addresses", func(t *testing.T, subnet string, leader, second, third *process) {
			var moved []*process
			for i, old := range []*process{leader, second, third} {
				old.Kill()
				moved = append(moved, newProcess(t, old.name, fmt.Sprint(subnet, 4+i)))
				moved[i].dir = old.dir
			}
			for _, p := range moved {
				p.start(t, moved[0].member)
			}
			awaitVoters(t, moved...)
		}},
		{"a new ID takes over an address", func(t *testing.T, _ string, leader, second, third *process) {
			successor := &process{name: "new", dir: t.TempDir(), member: third.member, raft: third.raft}
			third.Kill()
			successor.start(t, leader.member)
			awaitVoters(t, leader, second, successor)
		}},
		{"the leader is killed", func(t *testing.T, _ string, leader, second, third *process) {
			leader.Kill()
			awaitVoters(t, second, third)
			second.Stop()
		}},
	}
	var running sync.WaitGroup // t.Parallel would run only one for each core, although they mostly wait
	for i, situation := range situations {
		running.Go(func() {
			t.Run(situation.name, func(t *testing.T) {
				subnet := fmt.Sprintf("127.78.%d.", i) // addresses of their own, so that nothing takes their ports
				a, b, c := newProcess(t, "a", subnet+"1"), newProcess(t, "b", subnet+"2"), newProcess(t, "c", subnet+"3")
				a.start(t, "-bootstrap")
				awaitVoters(t, a)
				b.start(t, a.member)
				c.start(t, a.member)
				leader, followers := awaitVoters(t, a, b, c)
				situation.run(t, subnet, leader, followers[0], followers[1])
			})
		})
	}
	running.Wait()
}
