package keyed_test

import (
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/simnet"
	"github.com/selkie-go/selkie/keyed"
)

// This file tests who counts as a host.

func withoutDisk(node *selkie.Config, _ *keyed.Config[int]) { node.DataDir = "" }

func TestHostBehindACrashedProxyOutvotesNobody(t *testing.T) {
	for _, size := range long.Pick([]int{3}, []int{2, 3, 5}) {
		for victim := range long.Pick(1, 2) {
			runInOrder(t, size, func(t *testing.T, c *cluster) {
				m := c.Members()
				fill(t, m[0], 500)
				time.Sleep(10 * time.Second) // The members open the connections that show a crash.
				l := startLoad(t, m[victim], add, 50*time.Millisecond)
				undo := nodetest.Refuse(simnet.Of(c), m[victim].Node().Self().Addr().Addr())
				time.Sleep(time.Second)
				seemGone := slices.ContainsFunc(slices.Collect(m[victim].Node().Members()), selkie.Member.Gone)
				assert.Equal(t, "the host takes others for gone", seemGone, true)
				time.Sleep(time.Second)
				undo()
				time.Sleep(5 * time.Second)
				awaitRest(c)
				l.stop(t)
				wantFilled(t, m[0], 500)
				assert.Equal(t, "the gaps", total(m).Gaps, 0)
			})
		}
	}
}

func TestCrashedMajorityIsAwaitedUntilItIsRemoved(t *testing.T) {
	long.Only(t)
	runInOrder(t, 3, func(t *testing.T, c *cluster) {
		m := c.Members()
		fill(t, m[0], 100)
		m[1].Kill()
		m[2].Kill()
		time.Sleep(2 * time.Minute)
		wantNoMajority(t, m[0])
		_, _, err := m[0].Program().Get(t.Context(), "key")
		for _, text := range []string{err.Error(), problemOf(m[0])} {
			if !strings.Contains(text, "'selkie remove ADDRESS' (missing: 10.0.0.2:7946, 10.0.0.3:7946)") {
				t.Errorf("the host says %q", text)
			}
		}
		remove(t, c, m[1:]...)
		assert.Equal(t, "the keys", takeCensus(t, m[0], 100), census{lost: 100})
	})
}

func TestForgottenHostIsNamedAndAMemberAtItsAddressEndsTheWait(t *testing.T) {
	long.Only(t)
	var isClient atomic.Bool
	settings := func(node *selkie.Config, table *keyed.Config[int]) {
		node.Protocol.ForgetAfter = 2 * time.Minute
		table.IsClient = isClient.Load()
	}
	runInOrder(t, 2, func(t *testing.T, c *cluster) {
		older, younger := c.Members()[0], c.Members()[1]
		fill(t, older, 20)
		older.Kill()
		awaitProblem(c, "(missing: 10.0.0.1:7946 (forgotten))")
		isClient.Store(true)
		older.Restart()
		time.Sleep(time.Minute)
		assert.Must(t, older.Program().AcceptLoss(t.Context()))
		wantFilled(t, younger, 20)
	}, settings)
}

func TestEitherHostOfAPairMayCrashAndRestart(t *testing.T) {
	for victim := range 2 {
		runInOrder(t, 2, func(t *testing.T, c *cluster) {
			m := c.Members()
			fill(t, m[0], 100)
			m[victim].Kill()
			time.Sleep(2 * time.Second)
			m[victim].Restart()
			c.AwaitAgreement()
			wantFilled(t, m[1-victim], 100)
			wantAbsent(t, m[victim], "never set")
		})
	}
}

func TestHostsMayVanishAMinuteApart(t *testing.T) {
	long.Only(t)
	runInOrder(t, 2, func(t *testing.T, c *cluster) {
		fill(t, c.Members()[0], 200)
		for step := range 3 {
			newcomer := c.Add()
			awaitRest(c)
			c.Members()[step].CutPower()
			time.Sleep(time.Minute)
			wantFilled(t, newcomer, 200)
		}
	}, withoutDisk)
}

func TestRetiredHostsForbidNoNewTable(t *testing.T) {
	long.Only(t)
	vanish := func(c *cluster, hosts ...*member) {
		for _, m := range hosts {
			m.CutPower()
			awaitRest(c)
			time.Sleep(retirementTime)
		}
	}
	t.Run("a client remembers them", func(t *testing.T) {
		runInOrder(t, 6, func(t *testing.T, c *cluster) {
			m := c.Members()
			vanish(c, m[4:]...)
			for _, host := range m[1:4] {
				host.Stop()
			}
			fill(t, c.Add(), 20)
		}, withoutDisk, asClients("m1"))
	})
	t.Run("the saved member lists show them", func(t *testing.T) {
		runInOrder(t, 4, func(t *testing.T, c *cluster) {
			m := c.Members()
			vanish(c, m[3], m[2])
			time.Sleep(time.Minute) // The members save their lists.
			m[0].Kill()
			m[1].Kill()
			m[0].Restart()
			m[1].Restart()
			time.Sleep(time.Minute)
			fill(t, m[0], 20)
		})
	})
}

func TestSleeperDoesNotReplaceTheTableThatIsServing(t *testing.T) {
	long.Only(t)
	runInOrder(t, 3, func(t *testing.T, c *cluster) {
		m := c.Members()
		assert.Must(t, m[0].Program().Set(t.Context(), keyOf(0), -1, 0))
		m[0].Freeze(80 * time.Second)
		time.Sleep(15 * time.Second)
		for _, host := range m[1:] {
			host.Kill()
		}
		for _, host := range m[1:] {
			host.Restart()
		}
		time.Sleep(20 * time.Second)
		fill(t, m[1], 100)
		time.Sleep(2 * time.Minute)
		awaitRest(c)
		for i := range 100 {
			value, exists, err := m[0].Program().Get(t.Context(), keyOf(i))
			if !exists || value != i || (err != nil && !errors.Is(err, keyed.ErrLost)) {
				t.Fatalf("key %d has %d, %t, %v", i, value, exists, err)
			}
		}
	})
}
