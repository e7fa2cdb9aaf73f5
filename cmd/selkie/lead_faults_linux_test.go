package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

// The limits leave room for the tests that run beside this one. The benchmarks measure the real
// times.
const (
	releaseLimit  = 2 * time.Second
	takeoverLimit = 8 * time.Second // an election, and then the TTL
)

// smallDisk is the voter whose disk fills up.
const smallDisk = 2

// A new group waits for 30 s, so all faults share one cluster, and several happen at once.
func TestOneCommandRunsAtATimeUnderRealFaults(t *testing.T) {
	t.Parallel()
	c := newLeaseCluster(t)
	c.mountSmallDisk()
	steady := c.start()
	for _, step := range []func(*testing.T, *leaseCluster){evictAndFollow, runOnce, moveFloatingIP, killProcesses, freezeAndDrop, rejectAndWipe, restartUnderHolders, fillDisk} {
		began := time.Now()
		step(t, c)
		t.Logf("a step took %v", time.Since(began).Round(time.Second/10))
	}
	outlast(steady)
}

func killProcesses(t *testing.T, c *leaseCluster) {
	leader := c.awaitVoters()
	released, killed, frozen := c.contest(victimAgent), c.contest(calmAgent), c.contest(calmAgent)
	orphaned, atLeader := c.contest(victimAgent), c.contest(leader)

	began := time.Now()
	released.holder.Signal(syscall.SIGUSR1)
	assert.AtMost(t, "the takeover after a release", released.takeover(began), releaseLimit)

	began = time.Now()
	killed.holder.Signal(syscall.SIGKILL)
	frozen.holder.Signal(syscall.SIGSTOP)
	c.agents[victimAgent].Kill()
	c.agents[leader].Kill()
	for _, l := range []*ledger{killed, frozen, orphaned, atLeader} {
		assert.AtMost(t, "the takeover of "+l.name, l.takeover(began), takeoverLimit)
	}
	frozen.holder.Signal(syscall.SIGCONT)
	for _, l := range []*ledger{frozen, orphaned, atLeader} {
		l.wantLost()
	}
	c.startAgent(victimAgent)
	c.startAgent(leader)
}

func freezeAndDrop(t *testing.T, c *leaseCluster) {
	leader := c.awaitVoters()
	ledgers := []*ledger{c.contest(victimAgent), c.contest(leader)}
	began := time.Now()
	c.agents[victimAgent].Signal(syscall.SIGSTOP)
	c.cutOff(leader)
	for _, l := range ledgers {
		assert.AtMost(t, "the takeover of "+l.name, l.takeover(began), takeoverLimit)
	}
	c.agents[victimAgent].Signal(syscall.SIGCONT)
	c.cutOff()
	for _, l := range ledgers {
		l.wantLost()
	}
}

// A firewall that rejects makes a running holder look like a dead process to gossip. This one still
// lets the holder's renewals out, so the TTL begins only when the holder has given up.
func rejectAndWipe(t *testing.T, c *leaseCluster) {
	c.awaitVoters()
	l, firewall := c.contest(victimAgent), c.network.Ports[victimAgent]
	began := time.Now()
	firewall.Filter(t, "inet", "input", "meta l4proto tcp reject with tcp reset", "reject")
	c.wipe(0)
	assert.AtMost(t, "the takeover behind a firewall", l.takeover(began), validTime+takeoverLimit)
	firewall.Filter(t, "inet", "input")
	l.wantLost()
	c.awaitVote(0)
}

func restartUnderHolders(_ *testing.T, c *leaseCluster) {
	var ledgers []*ledger
	for i := range leaseAgents {
		ledgers = append(ledgers, c.contest(i))
	}
	c.restartAll()
	outlast(ledgers...)
	for _, l := range ledgers {
		began := time.Now()
		l.holder.Signal(syscall.SIGUSR1)
		l.takeover(began) // the waiting command has outlived the restart of its agent too
	}
}

// mountSmallDisk gives the processes of one machine a data directory of their own, which the host
// does not see.
func (c *leaseCluster) mountSmallDisk() {
	dir := c.dataDir(smallDisk)
	err := os.Mkdir(dir, 0o700)
	assert.Must(c.t, err)
	c.network.Ports[smallDisk].Do(func() {
		if err = syscall.Unshare(syscall.CLONE_NEWNS); err == nil {
			err = syscall.Mount("", "/", "", syscall.MS_REC|syscall.MS_PRIVATE, "")
		}
		if err == nil {
			err = syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=4m,mode=0700")
		}
	})
	assert.Must(c.t, err)
}

func fillDisk(t *testing.T, c *leaseCluster) {
	l := c.contest(smallDisk)
	var err error
	c.network.Ports[smallDisk].Do(func() { err = os.WriteFile(filepath.Join(c.dataDir(smallDisk), "ballast"), make([]byte, 4<<20), 0o600) })
	assert.WantError(t, "filling the disk", err, syscall.ENOSPC)
	// The voter can reuse the space that it has, until its log grows.
	calm, full, n := c.api(calmAgent), c.api(smallDisk), 0
	eventually(t, func() error {
		for range 10 {
			n++
			ctx, cancel := context.WithTimeout(t.Context(), takeoverLimit)
			_, _ = calm.AcquireLease(ctx, fmt.Sprint("ballast-", n), strings.Repeat("x", 128), 0)
			cancel()
		}
		problems, err := full.Problems(t.Context())
		if !slices.ContainsFunc(problems, func(p client.Problem) bool { return p.Kind == "leader-directory" }) {
			return errors.Join(err, fmt.Errorf("the problems are %v", problems))
		}
		return nil
	})
	// The agent no longer votes, but it still serves its holder.
	outlast(l)
	began := time.Now()
	l.holder.Signal(syscall.SIGUSR1)
	assert.AtMost(t, "the takeover beside a full disk", l.takeover(began), releaseLimit)
}
