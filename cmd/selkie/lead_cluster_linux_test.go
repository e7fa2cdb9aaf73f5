package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/internal/dev/agenttest"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/netns"
)

// The agents of a leaseCluster are called a to e. The first three vote.
const (
	leaseVoters = 3
	calmAgent   = 3 // no fault is aimed at it
	victimAgent = 4
	leaseAgents = 5
)

// leaseDNS is where each agent answers DNS, in its own network namespace.
const leaseDNS = "127.0.0.1:8600"

// validTime is how long a holder trusts a renewal.
const validTime = 4 * time.Second

// A leaseCluster runs agents with the default TTL of 5 s, each in a network namespace of its own.
type leaseCluster struct {
	t       testing.TB
	dir     string
	network *netns.Network
	agents  [leaseAgents + 1]*daemon
	ledgers []*ledger
	binary  string // of another release that is to be measured, or empty
}

// newLeaseCluster prepares a cluster. At the end of the test it checks all ledgers.
func newLeaseCluster(t testing.TB) *leaseCluster {
	t.Helper()
	skipUnlessReal(t)
	c := &leaseCluster{t: t, dir: clitest.SocketDir(t), network: netns.New(t, leaseAgents+1), binary: os.Getenv("SELKIE_BINARY")}
	programPath(t, "bash")
	assert.Must(t, c.selkie("keygen", filepath.Join(c.dir, "key")).Run())
	assert.Must(t, syscall.Mkfifo(filepath.Join(c.dir, "silence"), 0o600))
	t.Cleanup(func() {
		for _, l := range c.ledgers {
			l.check()
		}
	})
	return c
}

func agentName(i int) string { return string(rune('a' + i)) }

func (c *leaseCluster) dataDir(i int) string { return filepath.Join(c.dir, agentName(i)) }
func (c *leaseCluster) admin(i int) string   { return "unix://" + c.dataDir(i) + ".sock" }

func (c *leaseCluster) api(i int) *client.Client { return newRemote(c.admin(i)).Client }

// selkie returns a command of the test binary, which is selkie if that is its name.
func (c *leaseCluster) selkie(args ...string) *exec.Cmd {
	self, err := os.Executable()
	assert.Must(c.t, err)
	return &exec.Cmd{Path: cmp.Or(c.binary, self), Args: append([]string{"selkie"}, args...)}
}

// run starts a command on a machine, in a process group of its own.
func (c *leaseCluster) run(i int, cmd *exec.Cmd) *daemon {
	c.t.Helper()
	cmd.Dir, cmd.SysProcAttr = c.dir, &syscall.SysProcAttr{Setsid: true, Pdeathsig: syscall.SIGKILL}
	return &daemon{agenttest.StartIn(c.t, "on "+agentName(i), cmd, c.network.Ports[i].Do), c.t}
}

func (c *leaseCluster) startAgent(i int) {
	c.t.Helper()
	cmd := c.selkie("agent", "--name", agentName(i), "--bind", netns.Host(i).String(), "--key-file", "key", "--admin", c.admin(i),
		"--data-dir", c.dataDir(i), "--join", netns.Host(0).String(), "--join", netns.Host(1).String(), "--voters", "a,b,c", "--dns", leaseDNS)
	c.agents[i] = c.run(i, cmd)
	c.agents[i].serves()
}

// start starts all agents, and returns the ledger of a lease that is held through the calm agent.
func (c *leaseCluster) start() *ledger {
	c.t.Helper()
	for i := range leaseAgents {
		c.startAgent(i)
	}
	return c.hold(calmAgent)
}

// awaitVoters waits until all voters are reachable, and returns Raft's leader.
func (c *leaseCluster) awaitVoters() (leader int) {
	c.t.Helper()
	api := c.api(calmAgent)
	eventually(c.t, func() error {
		status, err := api.Leader(c.t.Context())
		leader = slices.IndexFunc(status.Voters, func(v client.Voter) bool { return v.Leader })
		isMissing := func(v client.Voter) bool { return !v.Reachable || v.Addr == "" }
		if err == nil && (status.Unavailable != "" || leader < 0 || len(status.Voters) != leaseVoters || slices.ContainsFunc(status.Voters, isMissing)) {
			err = fmt.Errorf("the group is not complete: %+v", status)
		}
		return err
	})
	return leader
}

// cutOff makes the network drop all packets of some agents. Without arguments it heals the network.
func (c *leaseCluster) cutOff(agents ...int) {
	var rules []string
	for _, i := range agents {
		rules = append(rules, fmt.Sprintf("ip saddr %v drop", netns.Host(i)), fmt.Sprintf("ip daddr %v drop", netns.Host(i)))
	}
	c.network.Lose(c.t, rules...)
}

// restartAll restarts the agents one by one, as an upgrade does.
func (c *leaseCluster) restartAll() {
	c.t.Helper()
	for i := range leaseAgents {
		c.agents[i].Stop()
		c.startAgent(i)
		c.awaitVoters()
	}
}

// wipe kills a voter, and starts it again with an empty disk.
func (c *leaseCluster) wipe(i int) {
	c.t.Helper()
	c.agents[i].Kill()
	assert.Must(c.t, os.RemoveAll(c.dataDir(i)))
	c.startAgent(i)
}

// awaitVote waits until an agent votes.
func (c *leaseCluster) awaitVote(i int) {
	c.t.Helper()
	eventually(c.t, func() error {
		if c.metric(i, "selkie_leader_is_voter") != "1" {
			return fmt.Errorf("%s does not vote", agentName(i))
		}
		return nil
	})
	c.awaitVoters()
}

func (c *leaseCluster) metric(i int, name string) string {
	body, err := agenttest.Socket(strings.TrimPrefix(c.admin(i), "unix://")).Open(c.t.Context(), http.MethodGet, "/metrics", nil)
	assert.Must(c.t, err)
	defer body.Close()
	text, err := io.ReadAll(body)
	assert.Must(c.t, err)
	return part(c.t, string(text), "^"+name+` (\S+)`)
}

// ledgerScript appends a line to the file $1 every 20 ms. It ignores SIGTERM, and writes from a
// child process, so it stops only if all its processes are killed. SIGUSR1 ends it. Under etcdctl
// its token is the lock's revision.
const ledgerScript = `trap '' TERM; exec 3<>silence
while :; do echo "${SELKIE_LEASE_TOKEN:-$ETCD_LOCK_REV} $$ ${EPOCHREALTIME/[.,]}" >>"$1"; read -t 0.02 -u 3; done & wait`

// A ledger is the file to which the holders of one lease append, so it has their writes in their
// true order.
type ledger struct {
	*leaseCluster
	name           string
	flags          []string // of "selkie lead"
	holder, waiter *daemon
}

// A ledgerEntry stands for consecutive lines of one writer.
type ledgerEntry struct {
	token, writer int64
	first, last   time.Time
}

func (e ledgerEntry) String() string {
	return fmt.Sprintf("token %d of process %d from %s to %s", e.token, e.writer, e.first.Format(time.StampMilli), e.last.Format(time.StampMilli))
}

func (c *leaseCluster) newLedger() *ledger {
	l := &ledger{leaseCluster: c, name: fmt.Sprint("lease-", len(c.ledgers))}
	assert.Must(c.t, os.WriteFile(filepath.Join(c.dir, l.name), nil, 0o600))
	c.ledgers = append(c.ledgers, l)
	return l
}

// hold returns the ledger of a new lease, once it is held through an agent.
func (c *leaseCluster) hold(agent int) *ledger {
	c.t.Helper()
	l := c.newLedger()
	l.holder = l.lead(agent)
	l.await(1)
	return l
}

// contest is like hold, and lets a second command wait at the calm agent.
func (c *leaseCluster) contest(agent int) *ledger {
	c.t.Helper()
	l := c.hold(agent)
	l.waiter = l.lead(calmAgent)
	l.waiter.await("waiting for the lease " + l.name)
	return l
}

func (l *ledger) command() []string { return []string{"bash", "-c", ledgerScript, "ledger", l.name} }

func (l *ledger) lead(agent int) *daemon {
	return l.run(agent, l.selkie(slices.Concat([]string{"lead", l.name, "--admin", l.admin(agent)}, l.flags, []string{"--"}, l.command())...))
}

func (l *ledger) entries() (all []ledgerEntry) {
	l.t.Helper()
	for line := range strings.Lines(clitest.MustRead(l.t, filepath.Join(l.dir, l.name))) {
		if !strings.HasSuffix(line, "\n") {
			break // it is being written
		}
		var token, writer, micros int64
		_, err := fmt.Sscan(line, &token, &writer, &micros)
		assert.Must(l.t, err)
		if n := len(all); n == 0 || all[n-1].token != token || all[n-1].writer != writer {
			all = append(all, ledgerEntry{token: token, writer: writer, first: time.UnixMicro(micros)})
		}
		all[len(all)-1].last = time.UnixMicro(micros)
	}
	return all
}

// await waits until the nth holder writes, and returns when it began.
func (l *ledger) await(n int) (began time.Time) {
	l.t.Helper()
	agenttest.Eventually(l.t, clitest.WaitLimit, func() error {
		all := l.entries()
		if len(all) < n {
			return fmt.Errorf("%s has had %d holders, want %d", l.name, len(all), n)
		}
		began = all[n-1].first
		return nil
	})
	return began
}

// check fails if a token has fallen, or was shared. Two commands that run at the same time cause
// one or the other.
func (l *ledger) check() {
	l.t.Helper()
	all := l.entries()
	for i := 1; i < len(all); i++ {
		if all[i].token <= all[i-1].token {
			l.t.Errorf("%s: %+v follows %+v", l.name, all[i], all[i-1])
			return
		}
	}
}

// takeover waits for the second holder, and returns the time that it needed after an event. It then
// ends that holder.
func (l *ledger) takeover(since time.Time) time.Duration {
	l.t.Helper()
	took := l.await(2).Sub(since)
	// Meanwhile a first holder that has survived would write again.
	eventually(l.t, func() error {
		all := l.entries()
		if len(all) > 2 {
			l.t.Fatalf("two commands of %s have run at the same time: %v", l.name, all[:3])
		}
		if all[1].last.Sub(all[1].first) < 100*time.Millisecond {
			return errors.New("the second holder does not go on")
		}
		return nil
	})
	assert.Must(l.t, syscall.Kill(-l.waiter.Cmd.Process.Pid, syscall.SIGUSR1)) // etcdctl would not forward it
	l.waiter.Wait()
	return took
}

// wantLost checks that the first holder has noticed its loss.
func (l *ledger) wantLost() {
	l.t.Helper()
	assert.Equal(l.t, "the exit code of the holder of "+l.name, l.holder.Wait().ExitCode(), exit.LeaseLost)
}

// outlast waits until a lease that is not renewed would have ended, and checks that the first
// holders still write.
func outlast(ledgers ...*ledger) {
	until := time.Now().Add(validTime + 100*time.Millisecond)
	<-time.After(time.Until(until))
	for _, l := range ledgers {
		l.t.Helper()
		l.holder.Await(clitest.WaitLimit, func() error {
			if all := l.entries(); len(all) != 1 || all[0].last.Before(until) {
				return fmt.Errorf("%s has the entries %+v", l.name, all)
			}
			return nil
		})
	}
}
