package leases

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/internal/chans"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/servicetag"
	"github.com/selkie-go/selkie/transport/mem"
)

const failedForAMinute = "db has failed its check for 1m0s (timeout)"

func TestFailingHolderGivesWayAfterAMinuteByDefault(t *testing.T) {
	for name, c := range map[string]struct {
		options                   string
		hasServed, isStandbyEmpty bool
	}{
		"servers that always run":   {"", true, false},
		"a server that never works": {"", false, false},
		"a job starts the server":   {"db.standby=true", true, true},
	} {
		t.Run(name, func(t *testing.T) {
			withCheckedMachines(t, c.options, func(t *testing.T, a, b *checkedMachine) {
				a.Fails.Store(!c.hasServed)
				b.Fails.Store(c.isStandbyEmpty)
				time.Sleep(5 * time.Second)
				a.hold()
				contend(t, b.leaseRig, primary)
				time.Sleep(3 * time.Second)
				a.Fails.Store(true)
				a.wantAfter(55*time.Second, false, "")
				clitest.WantTexts(t, a.get("/api/v1/services?all=true"), servicetag.ReadyStandby)
				assert.Equal(t, "the endpoints", b.endpoints(), "")
				a.wantAfter(15*time.Second, true, failedForAMinute)
			})
		})
	}
}

func TestDefaultFailoverLeavesTheseHoldersAlone(t *testing.T) {
	for name, c := range map[string]struct {
		options   string
		hasServed bool
		standby   func(b *checkedMachine) // It is nil if nobody waits.
	}{
		"failover=off":                {"db.failover=off", true, func(*checkedMachine) {}},
		"a single machine":            {"", true, nil},
		"a failure of all machines":   {"", true, func(b *checkedMachine) { b.Fails.Store(true) }},
		"a slow start":                {"", false, func(b *checkedMachine) { b.Fails.Store(true) }},
		"a slow start with standby":   {"db.standby=true", false, func(b *checkedMachine) { b.Fails.Store(true) }},
		"a drained standby":           {"", true, func(b *checkedMachine) { assert.Must(b.t, b.DrainService("db", "")) }},
		"a standby that says nothing": {"", true, func(b *checkedMachine) { b.configure("true", "db.failover=off") }},
		"a standby without a check":   {"", true, func(b *checkedMachine) { b.Offer(b.t, "db=5432", "", "") }},
	} {
		t.Run(name, func(t *testing.T) {
			withCheckedMachines(t, c.options, func(t *testing.T, a, b *checkedMachine) {
				a.Fails.Store(!c.hasServed)
				time.Sleep(5 * time.Second)
				a.hold()
				if c.standby != nil {
					contend(t, b.leaseRig, primary)
					c.standby(b)
				}
				time.Sleep(3 * time.Second)
				a.Fails.Store(true)
				a.wantAfter(7*time.Minute, false, "")
				assert.Equal(t, "a failover in the log", strings.Contains(a.Logged.String(), "failover"), false)

				b.Fails.Store(false) // The standby is the first to notice a recovery.
				time.Sleep(30 * time.Second)
				a.Fails.Store(false)
				a.wantAfter(10*time.Second, false, "")
				assert.Equal(t, "the endpoints", b.endpoints(), "a")
				assert.Equal(t, "a ready standby", strings.Contains(a.get("/api/v1/services?all=true"), servicetag.ReadyStandby), false)
			})
		})
	}
}

func TestStartTimeLimitsAStartWithoutTheOptionFailover(t *testing.T) {
	withCheckedMachines(t, "db.standby=true db.start-time=3m", func(t *testing.T, a, b *checkedMachine) {
		a.Fails.Store(true)
		b.Fails.Store(true)
		time.Sleep(5 * time.Second)
		a.hold()
		contend(t, b.leaseRig, primary)
		a.wantAfter(170*time.Second, false, "")
		a.wantAfter(15*time.Second, true, "db has failed its check for 3m0s (timeout)")
	})
}

// runJob contends as a graceful job that is restarted, and counts its turns. The check of a machine
// that can start its server passes from its first turn on.
func (m *checkedMachine) runJob(canStart bool, beforeRelease func()) *atomic.Int64 {
	turns := new(atomic.Int64)
	go func() {
		for ctx := m.t.Context(); chans.Sleep(ctx, time.Second) == nil; {
			claim := m.claim()
			claim.Holder += fmt.Sprint(turns.Load())
			if _, err := m.API.AcquireClaim(ctx, claim, time.Minute); err != nil {
				continue
			}
			turns.Add(1)
			m.Fails.Store(!canStart)
			m.renewUntilToldToStop(ctx, claim)
			beforeRelease()
			_ = m.API.ReleaseClaim(ctx, claim) // It fails only at the end of the test.
		}
	}()
	time.Sleep(2 * time.Second)
	return turns
}

func (m *checkedMachine) renewUntilToldToStop(ctx context.Context, claim client.Claim) {
	for chans.Sleep(ctx, time.Second/2) == nil {
		if grant, err := m.API.AcquireClaim(ctx, claim, 0); err != nil || grant.GiveWay {
			return
		}
	}
}

// lag loses the machine's packets for a moment, so that a nearer standby wins a free lease.
func (m *checkedMachine) lag() {
	self := m.node.Self().Addr()
	until := time.Now().Add(time.Second)
	m.network.Change(func(n *mem.Network) {
		n.Lost = func(from, _ netip.AddrPort) bool { return from == self && time.Now().Before(until) }
		n.CutStream = n.Lost
	})
}

func TestTwoFailingMachinesDoNotStarveAHealthyThird(t *testing.T) {
	for options, isRunning := range map[string]bool{"": true, startedByTheJob: false, "db.standby=true db.start-time=1m": false} {
		t.Run(options, func(t *testing.T) {
			t.Parallel()
			withLeaseRigs(t, "abc", oneVoter, func(t *testing.T, rigs []*leaseRig) {
				var machines []*checkedMachine
				for _, r := range rigs {
					m := &checkedMachine{leaseRig: r, t: t}
					m.Fails.Store(true)
					m.configure("true", options)
					machines = append(machines, m)
				}
				a, b, c := machines[0], machines[1], machines[2]
				c.Fails.Store(!isRunning)
				a.AwaitGrants(t)
				turnsOfA := a.runJob(false, c.lag)
				turnsOfB := b.runJob(false, c.lag)
				c.runJob(true, func() {})
				time.Sleep(6 * time.Minute)
				assert.Equal(t, "the endpoints", a.endpoints(), "c")
				most := 4
				if isRunning {
					most = 1
				}
				assert.AtMost(t, "the failed turns", int(turnsOfA.Load()+turnsOfB.Load()), most)
			})
		})
	}
}
