package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/internal/dev/agenttest"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

// These benchmarks measure leases under load and with slow disks, some for docs/sizing.md. Those
// about a voter make one long measurement, so run them with -benchtime 1x.

// slowDown adds some time to each sync of an agent, until stop is called. A write has two syncs.
func (c *leaseCluster) slowDown(agent int, delay time.Duration) (stop func()) {
	c.t.Helper()
	tracer := c.run(agent, exec.Command(programPath(c.t, "strace"), "-f", "-o", os.DevNull, "-e", "trace=fdatasync,fsync",
		"-e", fmt.Sprint("inject=fdatasync,fsync:delay_exit=", delay.Microseconds()), "-p", strconv.Itoa(c.agents[agent].Cmd.Process.Pid)))
	tracer.await("attached")
	return func() { tracer.end(syscall.SIGTERM) }
}

// renewUntil renews a lease as the reference says, and reports whether it has stayed valid.
func renewUntil(ctx context.Context, api *client.Client, lease, holder string) (isKept bool) {
	for until := time.Now().Add(validTime); time.Now().Before(until); {
		sent := time.Now()
		grant, err := api.AcquireLease(ctx, lease, holder, 0)
		if err == nil && time.Now().Before(until) {
			until = sent.Add(grant.ValidFor)
		}
		select {
		case <-time.After(validTime/8 - time.Since(sent)):
		case <-ctx.Done():
			return true
		}
	}
	return false
}

// BenchmarkLeaseWith200HoldersAnd200Waiters reports the time from when all holders stop until every
// waiter has renewed its lease.
func BenchmarkLeaseWith200HoldersAnd200Waiters(b *testing.B) {
	const leases = 200
	c, measured := newLeaseCluster(b), make(agenttest.Samples)
	c.start().holder.end(syscall.SIGUSR1)
	for i := range leaseVoters {
		defer c.slowDown(i, 40*time.Millisecond)()
	}
	for round := 0; b.Loop(); round++ {
		holding, stop := context.WithCancel(b.Context())
		var clients sync.WaitGroup
		var lost atomic.Int32
		for i := range leases {
			lease, holder, waiter := fmt.Sprint("shard-", round, "-", i), c.api(victimAgent), c.api(calmAgent)
			clients.Go(func() {
				if !renewUntil(holding, holder, lease, "holder") {
					lost.Add(1)
				}
			})
			clients.Go(func() {
				<-time.After(2 * time.Second)
				_, err := waiter.AcquireLease(b.Context(), lease, "waiter", time.Minute)
				assert.WantError(b, "the wait", err, nil)
				_, err = waiter.AcquireLease(b.Context(), lease, "waiter", 0)
				assert.WantError(b, "the first renewal", err, nil)
			})
			<-time.After(7 * time.Millisecond)
		}
		<-time.After(10 * time.Second)
		stop()
		began := time.Now()
		clients.Wait()
		measured.Add("s", time.Since(began).Seconds())
		measured.Add("lost", float64(lost.Load()))
	}
	measured.Report(b)
}

// BenchmarkVoterWithASlowDisk reports for how long a lease has no holder in the two minutes after a
// disk has become slow. Another lease is granted twice a second meanwhile, so that the voters
// write.
func BenchmarkVoterWithASlowDisk(b *testing.B) {
	for offset, role := range []string{"leader", "follower"} {
		for _, write := range []time.Duration{500 * time.Millisecond, 1500 * time.Millisecond, 5 * time.Second} {
			b.Run(fmt.Sprint(role, "-", write), func(b *testing.B) {
				c := newLeaseCluster(b)
				c.start().holder.end(syscall.SIGUSR1)
				l := c.contest(victimAgent)
				c.run(calmAgent, exec.Command("bash", "-c", `while sleep 0.5; do (exec -a selkie "$0" lead writer --try --admin "$1" -- true); done`, c.selkie().Path, c.admin(calmAgent)))
				defer c.slowDown((c.awaitVoters()+offset)%leaseVoters, write/2)()
				<-time.After(2 * time.Minute)
				entries := l.entries()
				gap := time.Since(entries[len(entries)-1].last)
				for i := 1; i < len(entries); i++ {
					gap += entries[i].first.Sub(entries[i-1].last)
				}
				b.ReportMetric(gap.Seconds(), "s")
				b.ReportMetric(float64(len(entries)-1), "lost")
			})
		}
	}
}

// BenchmarkVoterWrites reports what the busiest voter writes for 100 idle leases through all
// agents, and what a server of etcd writes for as many locks, if that is installed. The period
// includes one entry that renews all leases.
func BenchmarkVoterWrites(b *testing.B) {
	const holders, period = 100, 305 * time.Second
	c := newLeaseCluster(b)
	etcd := c.startEtcd()
	c.start().holder.end(syscall.SIGUSR1)
	job := []string{"--", "sh", "-c", "echo running; exec sleep 400"}
	for i := range holders {
		name, agent := fmt.Sprint("job-", i), i%leaseAgents
		c.run(agent, c.selkie(append([]string{"lead", name, "--admin", c.admin(agent)}, job...)...)).await("running")
		if etcd != nil {
			c.run(calmAgent, exec.Command("etcdctl", append([]string{"--endpoints", etcdEndpoints, "lock", "--ttl", "5", name}, job...)...)).await("running")
		}
	}
	<-time.After(5 * time.Second)
	written := func(d *daemon) int {
		n, err := strconv.Atoi(part(b, clitest.MustRead(b, fmt.Sprint("/proc/", d.Cmd.Process.Pid, "/io")), `^write_bytes: (\d+)`))
		assert.Must(b, err)
		return n
	}
	groups := map[string][]*daemon{"MB/day": c.agents[:leaseVoters], "etcd-MB/day": etcd}
	before := make(map[*daemon]int)
	for _, d := range slices.Concat(c.agents[:leaseVoters], etcd) {
		before[d] = written(d)
	}
	<-time.After(period)
	for unit, servers := range groups {
		most := 0
		for _, d := range servers {
			most = max(most, written(d)-before[d])
		}
		if len(servers) > 0 {
			b.ReportMetric(float64(most)/period.Seconds()*86400/1e6, unit)
		}
	}
}

// BenchmarkLeaseBesideStalledDisks reports how many of ten jobs are killed in a minute in which
// each sync of each voter takes 5 s. It then reports in how many of 20 rounds the guide's crontab
// line does not run exactly once on three machines, while all voters pause for up to 2 s.
func BenchmarkLeaseBesideStalledDisks(b *testing.B) {
	c := newLeaseCluster(b)
	c.start().holder.end(syscall.SIGUSR1)
	var jobs []*daemon
	for i := range 10 {
		jobs = append(jobs, c.run(calmAgent, c.selkie("lead", fmt.Sprint("job-", i), "--admin", c.admin(calmAgent), "--", "sh", "-c", "echo running; exec sleep 100")))
		jobs[i].await("running")
	}
	<-time.After(time.Second)
	var stops []func()
	for i := range leaseVoters {
		stops = append(stops, c.slowDown(i, 5*time.Second))
	}
	<-time.After(time.Minute)
	b.ReportMetric(float64(len(slices.DeleteFunc(jobs, (*daemon).Running))), "killed")
	for _, stop := range stops {
		stop()
	}
	wrong := 0
	for round := range 20 {
		c.awaitVoters()
		if c.runCrontabLine(fmt.Sprint("cron-", round), time.Duration(round+1)*100*time.Millisecond) != 1 {
			wrong++
		}
	}
	b.ReportMetric(float64(wrong), "wrong-rounds")
}

// runCrontabLine starts a cron job on three machines while the voters pause, and returns how often
// it has run.
func (c *leaseCluster) runCrontabLine(lease string, pause time.Duration) (runs int) {
	for _, voter := range c.agents[:leaseVoters] {
		voter.Signal(syscall.SIGSTOP)
	}
	var lines []*daemon
	for _, agent := range []int{calmAgent, victimAgent, victimAgent} {
		lines = append(lines, c.run(agent, c.selkie("lead", lease, "--try", "--hold", "3s", "--quiet", "--admin", c.admin(agent), "--", "echo", "done")))
	}
	<-time.After(pause)
	for _, voter := range c.agents[:leaseVoters] {
		voter.Signal(syscall.SIGCONT)
	}
	for _, line := range lines {
		line.Wait()
		runs += strings.Count(line.Output(), "done")
	}
	return runs
}

// BenchmarkLeaseIsSeen reports the time from when a holder is told to end until a watcher and DNS
// at a third agent name the next.
func BenchmarkLeaseIsSeen(b *testing.B) {
	c := newLeaseCluster(b)
	measureLeases(b, c, func(measured agenttest.Samples) {
		l, asked := c.contestPrimary(victimAgent), (c.awaitVoters()+1)%leaseVoters
		c.awaitPrimary(asked, victimAgent)
		seen := make(chan time.Time, 1)
		go func() {
			for list := range c.api(asked).WatchHolders(b.Context(), l.name) {
				if len(list.Holders) == 1 && list.Holders[0].Member == agentName(calmAgent) {
					seen <- time.Now()
					return
				}
			}
		}()
		<-time.After(time.Second + randomPhase())
		began := time.Now()
		l.holder.Signal(syscall.SIGUSR1)
		measured.Add("dns-s", c.awaitPrimary(asked, calmAgent).Sub(began).Seconds())
		measured.Add("watch-s", (<-seen).Sub(began).Seconds())
		l.takeover(began)
	})
}
