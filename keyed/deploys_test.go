package keyed_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/keyed"
	"github.com/selkie-go/selkie/selkietest"
)

// This file tests deploys that go wrong, and the check that lets a deploy go on.

func addHosts(c *cluster, count int) (added []*member) {
	for range count {
		added = append(added, c.Add())
	}
	return added
}

// leaveTogether lets some members leave at the same moment, and then ends their processes.
func leaveTogether(ctx context.Context, members ...*member) error {
	errs := make([]error, len(members))
	var leaving sync.WaitGroup
	for i, m := range members {
		node := m.Node()
		leaving.Go(func() { errs[i] = node.Leave(ctx) })
	}
	leaving.Wait()
	for _, m := range members {
		m.Kill()
	}
	return errors.Join(errs...)
}

func TestNewcomersThatLeaveAtOnceTakeNoKey(t *testing.T) {
	for _, size := range long.Pick([]int{3}, []int{1, 3}) {
		for _, stay := range long.Pick([]time.Duration{100}, []time.Duration{0, 60, 80, 100, 130, 160}) {
			run(t, size, func(t *testing.T, c *cluster) {
				first := c.Members()[0]
				fill(t, first, 300)
				newcomers := addHosts(c, 3)
				time.Sleep(stay * time.Millisecond)
				assert.Must(t, leaveTogether(t.Context(), newcomers...))
				wantFilled(t, first, 300)
				wantAbsent(t, first, "never set")
			})
		}
	}
}

func TestNewcomersThatCrashTogetherTakeNoKey(t *testing.T) {
	run(t, 3, func(t *testing.T, c *cluster) {
		first := c.Members()[0]
		fill(t, first, 300)
		newcomers := addHosts(c, 3)
		time.Sleep(time.Second)
		for _, m := range newcomers {
			m.Kill()
		}
		wantFilled(t, first, 300)
	})
}

func TestLeavingHostsHandOverToDrainedOnes(t *testing.T) {
	warmUp := func(node *selkie.Config, _ *keyed.Config[int]) {
		if node.Name > "m3" {
			node.Drained = "warming up"
		}
	}
	run(t, 3, func(t *testing.T, c *cluster) {
		old := c.Members()
		fill(t, old[0], 300)
		drained := addHosts(c, 2)
		time.Sleep(2 * time.Second)
		began := time.Now()
		assert.Must(t, leaveTogether(t.Context(), old...))
		assert.AtMost(t, "the handover", time.Since(began), 2*time.Second)
		wantFilled(t, drained[0], 300)
	}, warmUp)
}

// The next host is killed as soon as the check passes, so it hands nothing over.
func TestDeployThatWaitsUntilTheTableIsReadyLosesNoKey(t *testing.T) {
	long.Only(t)
	run(t, 3, func(t *testing.T, c *cluster) {
		fill(t, c.Members()[0], 1000)
		c.SetLatency(50*time.Millisecond, 50*time.Millisecond)
		for _, m := range c.Members() {
			m.Kill()
			m.Restart()
			assert.Must(t, m.Program().WaitReady(t.Context()))
			if m.Program().Stats().Parts == 0 {
				t.Errorf("%s is ready without its share", m.Name())
			}
		}
		wantFilled(t, c.Members()[0], 1000)
	})
}

func TestDeployThatKillsItsHostsWaitsUntilEachIsRetired(t *testing.T) {
	long.Only(t)
	runInOrder(t, 3, func(t *testing.T, c *cluster) {
		fill(t, c.Members()[0], 200)
		for _, old := range c.Members() {
			assert.Must(t, c.Add().Program().WaitReady(t.Context()))
			old.Kill()
			time.Sleep(time.Second)
		}
		wantFilled(t, c.Running()[0], 200)
	})
}

func TestThirdCopiesOfARollingRestartFillNoHost(t *testing.T) {
	long.Only(t)
	const keys = 6000
	small := func(_ *selkie.Config, table *keyed.Config[int]) { table.MaxBytes = 64 << 10 }
	run(t, 6, func(t *testing.T, c *cluster) {
		time.Sleep(time.Minute)
		fill(t, c.Members()[0], keys)
		if share := total(c.Running()).Bytes * 100 / (6 * 64 << 10); share < 60 || share > 70 {
			t.Fatalf("the hosts are %d %% full", share)
		}
		for _, m := range c.Members() {
			m.Restart()
			assert.Must(t, m.Program().WaitReady(t.Context()))
			time.Sleep(2 * time.Second)
			for i := range 20 {
				assert.Must(t, m.Program().Set(t.Context(), m.Name()+keyOf(i), i, 0))
			}
		}
	}, small)
}

func TestTableStaysReadyOnceItHasBeen(t *testing.T) {
	run(t, 4, func(t *testing.T, c *cluster) {
		m := c.Members()
		for _, member := range m {
			assert.Must(t, member.Program().WaitReady(t.Context()))
		}
		m[1].CutPower()
		m[2].CutPower()
		c.AwaitAgreement()
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		assert.Must(t, m[0].Program().WaitReady(ended))
		assert.Must(t, m[3].Program().WaitReady(ended))

		t.Log("a newcomer says what is missing")
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		err := c.Add().Program().WaitReady(ctx)
		assert.WantError(t, "WaitReady", err, context.DeadlineExceeded)
		assert.WantError(t, "WaitReady", err, keyed.ErrNoMajority)
	}, asClients("m4"))
}

func TestLoneHostIsReadyAndAClientWithoutHostsIsNot(t *testing.T) {
	run(t, 1, func(t *testing.T, c *cluster) { assert.Must(t, c.Members()[0].Program().WaitReady(t.Context())) })
	selkietest.Run(t, 1, starter(asClients("m1")), func(t *testing.T, c *cluster) {
		client := c.Members()[0]
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		if err := client.Program().WaitReady(ctx); err == nil || !strings.Contains(err.Error(), "no member hosts the table") {
			t.Errorf("the client says %v", err)
		}
		assert.Must(t, client.Node().Close())
		assert.WantError(t, "WaitReady after Close", client.Program().WaitReady(t.Context()), selkie.ErrClosed)
	})
}

// Each process of a bad release gets a new address, so the dead ones would soon outvote the others.
func TestHostsThatStartDoNotDelayTheRetirementOfDeadOnes(t *testing.T) {
	for _, latency := range long.Pick([]time.Duration{20}, []time.Duration{1, 5, 20, 50}) {
		run(t, 3, func(t *testing.T, c *cluster) {
			c.SetLatency(latency*time.Millisecond/2, latency*time.Millisecond)
			first := c.Members()[0]
			fill(t, first, 30)
			for range 6 {
				newcomer := c.Add()
				time.Sleep(15 * time.Second)
				wantFilled(t, first, 30)
				newcomer.Kill()
			}
		})
	}
}
