package main

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/agenttest"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

// These benchmarks measure the figures about leases in docs/performance.md. They fail if two
// commands overlap, or if a holder that no fault is aimed at loses its lease.

// leasesAtOnce is the number of samples in one iteration, where faults need not touch the agents.
const leasesAtOnce = 3

// measureLeases repeats a round in one cluster.
func measureLeases(b *testing.B, c *leaseCluster, round func(agenttest.Samples)) {
	steady, measured := c.start(), make(agenttest.Samples)
	for b.Loop() {
		c.awaitVoters()
		round(measured)
	}
	outlast(steady)
	measured.Report(b)
}

// randomPhase returns a time that covers the renewal cycles of selkie and of etcd, whose client
// renews every 2 s.
func randomPhase() time.Duration { return rand.N(2 * time.Second) }

func BenchmarkLeaseAfterARelease(b *testing.B) {
	c := newLeaseCluster(b)
	measureLeases(b, c, func(measured agenttest.Samples) {
		for range leasesAtOnce {
			l := c.contest(rand.N(leaseAgents))
			<-time.After(randomPhase())
			began := time.Now()
			l.holder.Signal(syscall.SIGUSR1)
			measured.Add("s", l.takeover(began).Seconds())
		}
	})
}

// BenchmarkLeaseAfterAKill compares with the lock of three etcd servers, if etcd and etcdctl are
// installed.
func BenchmarkLeaseAfterAKill(b *testing.B) {
	c := newLeaseCluster(b)
	hasEtcd := c.startEtcd() != nil
	measureLeases(b, c, func(measured agenttest.Samples) {
		type victim struct {
			*ledger
			unit   string
			phase  time.Duration
			killed time.Time
		}
		var victims []*victim
		for range leasesAtOnce {
			victims = append(victims, &victim{ledger: c.contest(rand.N(leaseAgents)), unit: "s", phase: randomPhase()})
			if hasEtcd {
				victims = append(victims, &victim{ledger: c.contestEtcd(), unit: "etcd-s", phase: randomPhase()})
			}
		}
		slices.SortFunc(victims, func(a, b *victim) int { return cmp.Compare(a.phase, b.phase) })
		began := time.Now()
		for _, v := range victims {
			<-time.After(time.Until(began.Add(v.phase)))
			v.killed = time.Now()
			assert.Must(b, syscall.Kill(-v.holder.Cmd.Process.Pid, syscall.SIGKILL))
		}
		for _, v := range victims {
			measured.Add(v.unit, v.takeover(v.killed).Seconds())
		}
	})
}

// etcdEndpoints are on the loopback interface of the calm agent's network namespace.
const etcdEndpoints = "http://127.0.0.1:2370,http://127.0.0.1:2371,http://127.0.0.1:2372"

// startEtcd returns three servers, or nil if etcd is not installed.
func (c *leaseCluster) startEtcd() (servers []*daemon) {
	for _, program := range []string{"etcd", "etcdctl"} {
		if _, err := exec.LookPath(program); err != nil {
			c.t.Log("there is no comparison with etcd: ", err)
			return nil
		}
	}
	for i, endpoint := range strings.Split(etcdEndpoints, ",") {
		peer := fmt.Sprint("http://127.0.0.1:238", i)
		server := c.run(calmAgent, exec.Command("etcd", "--name", fmt.Sprint("etcd", i), "--listen-client-urls", endpoint, "--advertise-client-urls", endpoint,
			"--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
			"--initial-cluster", "etcd0=http://127.0.0.1:2380,etcd1=http://127.0.0.1:2381,etcd2=http://127.0.0.1:2382"))
		servers = append(servers, server)
	}
	return servers
}

// contestEtcd is like contest, with a lock of etcd.
func (c *leaseCluster) contestEtcd() *ledger {
	l := c.newLedger()
	lock := func() *daemon {
		d := c.run(calmAgent, exec.Command("etcdctl", append([]string{"--endpoints", etcdEndpoints, "lock", "--ttl", "5", l.name, "--"}, l.command()...)...))
		c.t.Cleanup(func() {
			if d.Running() { // etcdctl would leave its command behind
				syscall.Kill(-d.Cmd.Process.Pid, syscall.SIGKILL)
			}
		})
		return d
	}
	l.holder = lock()
	l.await(1)
	l.waiter = lock()
	return l
}

// takeoverAfter measures a fault of the holder's agent, which is Raft's leader in every second
// round.
func takeoverAfter(b *testing.B, c *leaseCluster, fault, repair func(agent int)) {
	atLeader := false
	measureLeases(b, c, func(measured agenttest.Samples) {
		agent := victimAgent
		if atLeader = !atLeader; atLeader {
			agent = c.awaitVoters()
		}
		var ledgers []*ledger
		for range leasesAtOnce {
			ledgers = append(ledgers, c.contest(agent))
			<-time.After(randomPhase() / 4)
		}
		began := time.Now()
		fault(agent)
		for _, l := range ledgers {
			measured.Add("s", l.takeover(began).Seconds())
		}
		repair(agent)
		for _, l := range ledgers {
			l.wantLost()
		}
	})
}

func BenchmarkLeaseAfterAKillOfItsAgent(b *testing.B) {
	c := newLeaseCluster(b)
	takeoverAfter(b, c, func(i int) { c.agents[i].Kill() }, c.startAgent)
}

func BenchmarkLeaseAfterACutOff(b *testing.B) {
	c := newLeaseCluster(b)
	takeoverAfter(b, c, func(i int) { c.cutOff(i) }, func(int) { c.cutOff() })
}

// keepAcross checks that the holders at some agents outlast a fault.
func (c *leaseCluster) keepAcross(agents []int, fault func()) {
	var ledgers []*ledger
	for _, i := range agents {
		ledgers = append(ledgers, c.hold(i))
	}
	<-time.After(randomPhase())
	fault()
	outlast(ledgers...)
	for _, l := range ledgers {
		l.holder.end(syscall.SIGUSR1)
	}
}

// BenchmarkLeaseWhenRaftsLeaderIsKilled reports the time until the next grant.
func BenchmarkLeaseWhenRaftsLeaderIsKilled(b *testing.B) {
	c := newLeaseCluster(b)
	measureLeases(b, c, func(measured agenttest.Samples) {
		leader := c.awaitVoters()
		c.keepAcross([]int{(leader + 1) % leaseVoters, (leader + 2) % leaseVoters, victimAgent}, func() {
			began := time.Now()
			c.agents[leader].Kill()
			l := c.hold(calmAgent)
			measured.Add("s", l.await(1).Sub(began).Seconds())
			l.holder.end(syscall.SIGUSR1)
		})
		c.startAgent(leader)
	})
}

// BenchmarkLeaseInARollingRestart reports the time for all five agents.
func BenchmarkLeaseInARollingRestart(b *testing.B) {
	c := newLeaseCluster(b)
	measureLeases(b, c, func(measured agenttest.Samples) {
		c.keepAcross([]int{0, 1, 2, victimAgent}, func() {
			began := time.Now()
			c.restartAll()
			measured.Add("s", time.Since(began).Seconds())
		})
	})
}

func BenchmarkLeaseVoterIsReplacedAfterAWipe(b *testing.B) {
	c, voter := newLeaseCluster(b), 0
	measureLeases(b, c, func(measured agenttest.Samples) {
		voter = (voter + 1) % leaseVoters
		began := time.Now()
		c.wipe(voter)
		c.awaitVote(voter)
		measured.Add("s", time.Since(began).Seconds())
	})
}

// BenchmarkLeaseAfterATotalPartition reports the time from the repair until a waiting command runs.
// The partition lasts until all agents have declared each other down. In every second round the
// holder's agent is Raft's leader, whose log can take a renewal during the partition.
func BenchmarkLeaseAfterATotalPartition(b *testing.B) {
	c, measured := newLeaseCluster(b), make(agenttest.Samples)
	c.start().holder.end(syscall.SIGUSR1)
	atLeader := false
	for b.Loop() {
		agent, unit := c.awaitVoters(), "at-leader-s"
		if atLeader = !atLeader; !atLeader {
			agent, unit = victimAgent, "s"
		}
		l := c.contest(agent)
		c.network.Lose(b, "drop")
		l.wantLost()
		<-time.After(10*time.Second + randomPhase())
		began := time.Now()
		c.network.Lose(b)
		measured.Add(unit, l.takeover(began).Seconds())
	}
	measured.Report(b)
}
