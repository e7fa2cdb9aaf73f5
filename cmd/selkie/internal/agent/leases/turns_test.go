package leases

import (
	"fmt"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/chans"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

// startSlowly contends as a graceful job that is restarted, and whose server needs some time in each
// turn before it passes its check.
func (m *checkedMachine) startSlowly(needs time.Duration) {
	m.Fails.Store(true)
	go func() {
		for ctx, turn := m.t.Context(), 0; chans.Sleep(ctx, time.Second) == nil; turn++ {
			claim := m.claim()
			claim.Holder += fmt.Sprint(turn)
			if _, err := m.API.AcquireClaim(ctx, claim, time.Minute); err != nil {
				continue
			}
			start := time.AfterFunc(needs, func() { m.Fails.Store(false) })
			m.renewUntilToldToStop(ctx, claim)
			start.Stop()
			_ = m.API.ReleaseClaim(ctx, claim) // It fails only at the end of the test.
		}
	}()
}

// The voters' queue alone would let the two machines interrupt each other's start for ever.
func TestTurnsGrowUntilASlowStartSucceeds(t *testing.T) {
	withCheckedMachines(t, "db.failover=10s db.standby=true db.start-time=20s", func(t *testing.T, a, b *checkedMachine) {
		a.startSlowly(30 * time.Second)
		b.startSlowly(30 * time.Second)
		time.Sleep(150 * time.Second)
		assert.Equal(t, "a server has started", !a.Fails.Load() || !b.Fails.Load(), true)
	})
}
