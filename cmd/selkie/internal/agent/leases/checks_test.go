package leases

import (
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

// take acquires a lease for the service db that lasts for 24 seconds without a renewal.
func (m *checkedMachine) take(lease string) client.Claim {
	m.t.Helper()
	claim := m.claim()
	claim.Lease = lease
	claim.TTL = 30 * time.Second
	_, err := m.API.AcquireClaim(m.t.Context(), claim, 0)
	assert.Must(m.t, err)
	return claim
}

func TestHealthyNewHolderKeepsThePaceOfItsCheck(t *testing.T) {
	withCheckedMachines(t, "db.interval=10s db.failures=8", func(t *testing.T, a, _ *checkedMachine) {
		a.Fails.Store(true)
		a.Runs.Store(0)
		for a.Runs.Load() == 0 {
			time.Sleep(100 * time.Millisecond)
		}
		a.take("db")
		time.Sleep(13500 * time.Millisecond)
		assert.Equal(t, "failures", a.Runs.Load(), 7)
		assert.Equal(t, "the failure before the eighth", a.services.All()[0].Failure, "")
		time.Sleep(time.Second)
		assert.Equal(t, "the failure after it", a.services.All()[0].Failure, "timeout")
	})
}

func TestSingleFailureIsAWarningOnlyWhileTheServiceIsOffered(t *testing.T) {
	for _, options := range []string{"db.failures=2", "db.standby=true", "db.failover=10s", startedByTheJob} {
		t.Run(options, func(t *testing.T) {
			withCheckedMachines(t, options, func(t *testing.T, stopped, holder *checkedMachine) {
				assert.Must(t, stopped.API.ReleaseClaim(t.Context(), stopped.take("db")))
				holder.take("db")
				stopped.Fails.Store(true)
				holder.Fails.Store(true)
				time.Sleep(2 * time.Second)
				clitest.WantTexts(t, holder.Logged.String(), `level=WARN msg="a health check failed once, and the service stays usable"`)
				_, log, _ := strings.Cut(stopped.Logged.String(), "lease released")
				clitest.WantTexts(t, log, "failed once on a machine without the service's lease")
				assert.Equal(t, "a warning in "+log, strings.Contains(log, "WARN"), false)
			})
		})
	}
}

func TestFailingHolderIsNotCalledAStandby(t *testing.T) {
	for _, options := range []string{"db.standby=true", startedByTheJob} {
		t.Run(options, func(t *testing.T) {
			withCheckedMachines(t, options, func(t *testing.T, a, b *checkedMachine) {
				a.take("db")
				a.Fails.Store(true)
				time.Sleep(6 * time.Second)
				clitest.WantTexts(t, b.get("/api/v1/services?all=true"), `"reason":"timeout"`)
				clitest.WantTexts(t, a.Logged.String(), `msg="service fails its check" service=db reason=timeout`)
			})
		})
	}
}

func TestMachineIsUnfitOnlyAfterTheLastLeaseOfItsService(t *testing.T) {
	withCheckedMachines(t, "db.failover=1m", func(t *testing.T, a, _ *checkedMachine) {
		claims := []client.Claim{a.take("inner"), a.take("outer")}
		a.Fails.Store(true)
		time.Sleep(6 * time.Second)
		for _, claim := range claims {
			clitest.WantTexts(t, a.get("/metrics"), `selkie_check_unfit{service="db"} 0`)
			assert.Must(t, a.API.ReleaseClaim(t.Context(), claim))
		}
		clitest.WantTexts(t, a.get("/metrics"), `selkie_check_unfit{service="db"} 1`)
	})
}

func TestHolderGetsTheCallsBackWhenALaterLeaseHasEnded(t *testing.T) {
	withCheckedMachines(t, "", func(t *testing.T, a, b *checkedMachine) {
		a.hold()
		token := a.grant.Load().Token
		outer := b.take("outer")
		time.Sleep(5 * time.Second)
		assert.Equal(t, "the endpoints under both leases", b.endpoints(), "b")

		assert.Must(t, b.API.ReleaseClaim(t.Context(), outer))
		for range 3 {
			time.Sleep(2 * time.Second)
			assert.Equal(t, "the endpoints afterwards", b.endpoints(), "a")
		}
		assert.Equal(t, "the job's fencing token", a.grant.Load().Token, token)

		b.take("outer")
		time.Sleep(2 * time.Second)
		assert.Equal(t, "the endpoints under a new later lease", b.endpoints(), "b")
	})
}

func TestTokenThatWasTakenOverOutlastsARestart(t *testing.T) {
	withCheckedMachines(t, "", func(t *testing.T, a, b *checkedMachine) {
		a.take("inner")
		outer := b.take("outer")
		time.Sleep(time.Second)
		assert.Must(t, b.API.ReleaseClaim(t.Context(), outer))
		time.Sleep(2 * time.Second)
		clitest.WantTexts(t, a.get("/api/v1/health"), `"health":"outage"`, "a later lease has named the same service")

		a.take("inner")
		a.leases.Inherit(a.leases.local.close(), time.Now())
		time.Sleep(time.Second)
		assert.Equal(t, "the endpoints", b.endpoints(), "a")
	})
}

// endpoints returns the names of the members to which callers of db are sent.
func (m *checkedMachine) endpoints() (names string) {
	m.t.Helper()
	offers, err := m.API.Services(m.t.Context(), "db", false)
	assert.Must(m.t, err)
	for _, o := range offers {
		names += o.Member
	}
	return names
}
