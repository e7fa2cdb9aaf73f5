package keyed_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/skew"
	"github.com/selkie-go/selkie/keyed"
	"github.com/selkie-go/selkie/selkietest"
)

// This file tests planned changes of the hosts, and the faults that lose nothing.

// impure counts like add, but is never repeated.
var impure = keyed.Op[int, int, int]{Name: "impure", Func: add.Func}

func TestPlannedChangesFailNoCall(t *testing.T) {
	for name, change := range map[string]func(c *cluster, hosts []*member){
		"join":  func(c *cluster, _ []*member) { c.Add() },
		"leave": func(_ *cluster, hosts []*member) { hosts[0].Stop() },
		"down to one": func(_ *cluster, hosts []*member) {
			hosts[0].Stop()
			hosts[1].Stop()
		},
		"two leave together": func(_ *cluster, hosts []*member) {
			var leaving sync.WaitGroup
			for _, m := range hosts[:2] {
				leaving.Go(func() { _ = m.Node().Leave(context.Background()) })
			}
			leaving.Wait()
			hosts[0].Kill()
			hosts[1].Kill()
		},
		"rolling restart": func(c *cluster, hosts []*member) {
			for _, m := range hosts {
				m.Restart()
				c.Await("the member to be ready", func() bool { return m.Node().KnowsCluster() == nil })
			}
		},
		"all replaced": func(c *cluster, hosts []*member) {
			for _, m := range hosts {
				c.Add()
				c.AwaitAgreement()
				m.Stop()
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			long.Only(t)
			run(t, 4, func(t *testing.T, c *cluster) {
				client, hosts := c.Members()[0], c.Members()[1:]
				fill(t, client, 1000)
				l := startLoad(t, client, impure, 5*time.Millisecond)
				change(c, hosts)
				awaitRest(c)
				l.stop(t)
				l.wantNoError(t)
				assert.AtMost(t, "the slowest call", l.slowest, 150*time.Millisecond)
				wantFilled(t, client, 1000)
			}, asClients("m1"), withOps(impure))
		})
	}
}

func TestOneFaultLosesNothing(t *testing.T) {
	for name, test := range map[string]struct {
		fault   func(m *member)
		slowest time.Duration
	}{
		"kill":             {(*member).Kill, time.Second},
		"kill and restart": {func(m *member) { m.Kill(); m.Restart() }, time.Second},
		"power cut":        {(*member).CutPower, 12 * time.Second},
		"short freeze":     {func(m *member) { m.Freeze(time.Second) }, 2 * time.Second},
		"long freeze":      {func(m *member) { m.Freeze(30 * time.Second) }, 12 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			long.Only(t)
			for victim := range 3 {
				run(t, 4, func(t *testing.T, c *cluster) {
					client := c.Members()[3]
					fill(t, client, 500)
					l := startLoad(t, client, add, 200*time.Millisecond)
					test.fault(c.Members()[victim])
					time.Sleep(2 * time.Second)
					c.AwaitAgreement()
					l.stop(t)
					l.wantNoError(t)
					assert.AtMost(t, "the slowest call", l.slowest, test.slowest)
					awaitRest(c)
					assert.Equal(t, "the parts without a second copy", total(c.Running()).SingleParts, 0)
					wantFilled(t, client, 500)
				}, asClients("m4"))
			}
		})
	}
}

func TestHostsMayCrashOneAfterAnother(t *testing.T) {
	runInOrder(t, 4, func(t *testing.T, c *cluster) {
		m := c.Members()
		fill(t, m[0], 500)
		for _, victim := range []*member{m[0], m[1], m[3]} { // The older of the last two has to stay.
			victim.Kill()
			awaitRest(c)
			time.Sleep(retirementTime)
		}
		wantFilled(t, m[2], 500)
		awaitProblem(c, "1024 parts have no second copy")
		c.Add()
		c.Await("the problem to end", func() bool { return problemOf(m[2]) == "" })
	})
}

func TestImpureCallSaysWhatHappenedInACrash(t *testing.T) {
	slow := keyed.Op[int, int, int]{Name: "slow", Func: func(e *keyed.Entry[int], n int) (int, error) {
		time.Sleep(20 * time.Millisecond)
		return add.Func(e, n)
	}}
	run(t, 4, func(t *testing.T, c *cluster) {
		l := startLoad(t, c.Members()[3], slow, time.Millisecond)
		time.Sleep(5 * time.Millisecond)
		c.Members()[0].Kill()
		awaitRest(c)
		l.stop(t)
		if len(l.errs) == 0 {
			t.Error("a call that was not pure has been repeated")
		}
		for _, err := range l.errs {
			assert.WantError(t, "the call", err, keyed.ErrNotApplied)
		}
	}, asClients("m4"), withOps(slow))
}

func TestDeadZoneLosesNothing(t *testing.T) {
	zones := map[string]string{"m1": "a", "m2": "a", "m3": "b", "m4": "b", "m5": "c", "m6": "c"}
	inZones := func(node *selkie.Config, _ *keyed.Config[int]) { node.Tags["zone"] = zones[node.Name] }
	run(t, 6, func(t *testing.T, c *cluster) {
		m := c.Members()
		fill(t, m[5], 1000)
		m[0].CutPower()
		m[1].CutPower()
		wantFilled(t, m[5], 1000)
	}, inZones)
}

func TestCutLinkStopsNoCall(t *testing.T) {
	long.Only(t)
	for _, ends := range [][2]int{{0, 1}, {1, 2}, {0, 3}} {
		run(t, 4, func(t *testing.T, c *cluster) {
			m := c.Members()
			l := startLoad(t, m[3], add, 200*time.Millisecond)
			c.Cut(m[ends[0]], m[ends[1]])
			time.Sleep(30 * time.Second)
			l.stop(t)
			l.wantNoError(t)
			assert.AtMost(t, "the slowest call", l.slowest, 10*time.Second)
		}, asClients("m4"))
	}
}

func TestDeletedAndExpiredKeysNeverReturn(t *testing.T) {
	run(t, 3, func(t *testing.T, c *cluster) {
		m := c.Members()
		fill(t, m[0], 300)
		m[2].Freeze(time.Minute)
		each(300, func(i int) {
			err := m[0].Program().Set(t.Context(), keyOf(i), i, time.Second)
			if i%2 == 0 {
				err = m[0].Program().Delete(t.Context(), keyOf(i))
			}
			if err != nil {
				t.Error(err)
			}
		})
		awaitRest(c)
		m[0].Stop()
		m[1].Stop()
		assert.Equal(t, "the keys", takeCensus(t, m[2], 300), census{absent: 300})
	})
}

func TestLastHostSaysWhatItTakesAlong(t *testing.T) {
	run(t, 1, func(t *testing.T, c *cluster) {
		fill(t, c.Members()[0], 3)
		err := c.Members()[0].Node().Leave(t.Context())
		assert.WantError(t, "Leave", err, selkie.ErrUnconfirmed)
	})
	run(t, 1, func(t *testing.T, c *cluster) { assert.Must(t, c.Members()[0].Node().Leave(t.Context())) })
}

func TestHostThatHasLeftMayJoinAgain(t *testing.T) {
	run(t, 3, func(t *testing.T, c *cluster) {
		m := c.Members()
		fill(t, m[0], 300)
		assert.Must(t, m[0].Node().Leave(t.Context()))
		time.Sleep(time.Second)
		assert.Must(t, m[0].Node().Join(t.Context(), m[1].Node().Self().Addr().String()))
		awaitRest(c)
		wantFilled(t, m[0], 300)
	})
}

func TestHundredHostsShareTheKeys(t *testing.T) {
	long.Only(t)
	const hosts, keys = 100, 5000
	run(t, hosts, func(t *testing.T, c *cluster) {
		m := c.Members()
		fill(t, m[0], keys)
		for _, host := range m {
			assert.AtMost(t, "the parts of a host", host.Program().Stats().Parts, 3*parts/hosts)
		}
		l := startLoad(t, m[1], add, 100*time.Millisecond)
		m[0].Kill()
		awaitRest(c)
		m[50].Stop()
		c.Add()
		awaitRest(c)
		l.stop(t)
		l.wantNoError(t)
		assert.AtMost(t, "the slowest call", l.slowest, 2*time.Second)
		wantFilled(t, m[99], keys)
	})
}

// A newcomer whose clock is behind counts as the oldest host, and coordinates before it is admitted.
func TestNewcomerWithASlowClockGoesOnAfterACrash(t *testing.T) {
	start := func(ctx context.Context, cfg selkie.Config) (p program, err error) {
		if p.node, err = selkie.Start(ctx, cfg); err != nil {
			return p, err
		}
		behind := map[string]time.Duration{"m1": time.Minute, "m4": time.Hour}[cfg.Name]
		clock := func() time.Time { return time.Now().Add(-behind) }
		skew.With(p.node, clock, func() { p.Table, err = keyed.Open(p.node, "counters", keyed.Config[int]{}) })
		return p, err
	}
	selkietest.Run(t, 3, start, func(t *testing.T, c *cluster) {
		awaitRest(c)
		fill(t, c.Members()[1], 100)
		c.Members()[0].Kill()
		newcomer := c.Add()
		began := time.Now()
		wantFilled(t, newcomer, 100)
		awaitRest(c)
		assert.AtMost(t, "the takeover", time.Since(began), 3*time.Second)
		wantAbsent(t, newcomer, "never set")
	})
}
