package leases

import (
	"errors"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/leases/leasetest"
	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/internal/chans"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

// A checkedMachine is an agent with a health check for the service db, and a job that may hold its
// lease.
type checkedMachine struct {
	*leaseRig
	t     *testing.T
	grant atomic.Pointer[client.Grant] // grant is the latest answer to the job of hold.
}

// withCheckedMachines runs a test with two machines whose checks pass, and have some options.
func withCheckedMachines(t *testing.T, options string, test func(t *testing.T, a, b *checkedMachine)) {
	t.Parallel()
	withLeaseRigs(t, "ab", oneVoter, func(t *testing.T, rigs []*leaseRig) {
		var machines []*checkedMachine
		for _, r := range rigs {
			m := &checkedMachine{leaseRig: r, t: t}
			m.configure("true", options)
			machines = append(machines, m)
		}
		rigs[0].AwaitGrants(t)
		time.Sleep(250 * time.Millisecond) // No step of a test then coincides with a check.
		test(t, machines[0], machines[1])
	})
}

func (m *checkedMachine) configure(command, options string) {
	m.Offer(m.t, "db=5432", "db=exec="+command, options)
}

func (m *checkedMachine) claim() client.Claim {
	return client.Claim{Lease: "db", Holder: m.name, Services: []selkie.Service{primary}, Graceful: true}
}

// hold takes the lease as a graceful holder that never ends.
func (m *checkedMachine) hold() {
	go func() {
		for chans.Sleep(m.t.Context(), time.Second/2) == nil {
			grant, _ := m.API.AcquireClaim(m.t.Context(), m.claim(), 0)
			m.grant.Store(&grant)
		}
	}()
	time.Sleep(time.Second)
}

// wantAfter lets time pass, and checks what the holder is told.
func (m *checkedMachine) wantAfter(d time.Duration, givesWay bool, failure string) {
	m.t.Helper()
	time.Sleep(d)
	if got := m.grant.Load(); got.Token == 0 || got.GiveWay != givesWay || got.Failure != failure {
		m.t.Fatalf("the holder is told %+v, want %v and %q", got, givesWay, failure)
	}
}

func (m *checkedMachine) get(path string) string { return m.Request(http.MethodGet, path, "") }

const failedForTenSeconds = "db has failed its check for 10s (timeout)"

func TestOverdueHolderGivesWayOnlyToAFitStandby(t *testing.T) {
	withCheckedMachines(t, "db.failover=10s", func(t *testing.T, a, b *checkedMachine) {
		assert.Equal(t, "the offers without a holder", b.OffersOfDB(), "")
		a.hold()
		contend(t, b.leaseRig, primary)
		for range 3 { // Short stalls do not add up.
			a.Fails.Store(true)
			time.Sleep(7 * time.Second)
			a.Fails.Store(false)
			a.wantAfter(5*time.Second, false, "")
		}

		a.Fails.Store(true)
		b.Fails.Store(true)
		a.wantAfter(20*time.Second, false, "")
		for _, m := range []*checkedMachine{a, b} {
			clitest.WantTexts(t, m.get("/api/v1/overview"), "unfit standby: timeout", "failover waits for a fit standby", "nobody can replace")
			clitest.WantTexts(t, m.get("/api/v1/services"), "200 []")
		}
		clitest.WantTexts(t, b.get("/metrics"), `selkie_check_unfit{service="db"} 1`)
		clitest.WantTexts(t, a.get("/metrics"), `selkie_check_unfit{service="db"} 0`)

		b.Fails.Store(false)
		a.wantAfter(6*time.Second, true, failedForTenSeconds)
		a.Fails.Store(false)
		a.wantAfter(6*time.Second, true, failedForTenSeconds)
		clitest.WantTexts(t, a.get("/metrics"), "selkie_lease_failovers_total 1")
		shown := b.get("/api/v1/services?all=true") + a.Logged.String()
		clitest.WantTexts(t, shown, "failover has begun", "failover: the holder is told to stop")
		assert.Equal(t, "it is called a drain", strings.Contains(shown, "drain"), false)
		assert.Equal(t, "a restart makes it a drain", a.leases.local.close()[0].GivesWay, false)
	})
}

func TestSingleSuccessesDoNotSaveAHolder(t *testing.T) {
	withCheckedMachines(t, "db.failover=10s", func(t *testing.T, a, b *checkedMachine) {
		a.hold()
		contend(t, b.leaseRig, primary)
		for _, result := range "+--+--+--" {
			a.Fails.Store(result == '-')
			time.Sleep(2 * time.Second)
		}
		a.wantAfter(time.Second, true, failedForTenSeconds)
	})
}

func TestHolderThatIsNotGracefulIsEvicted(t *testing.T) {
	withCheckedMachines(t, "db.failover=10s", func(t *testing.T, a, b *checkedMachine) {
		contend(t, a.leaseRig, primary)
		contend(t, b.leaseRig, primary)
		a.Fails.Store(true)
		time.Sleep(15 * time.Second)
		assert.Equal(t, "the offers", a.OffersOfDB(), "b:5432 leased=true ")
		clitest.WantTexts(t, a.get("/metrics"), "selkie_lease_failovers_total 1")
		clitest.WantTexts(t, a.get("/api/v1/health"), `"health":"warning"`)
	})
}

const startedByTheJob = "db.failover=10s db.standby=true db.start-time=30s"

func TestStartTimeAppliesUntilTheHolderIsHealthy(t *testing.T) {
	withCheckedMachines(t, startedByTheJob, func(t *testing.T, a, b *checkedMachine) {
		a.Fails.Store(true)
		b.Fails.Store(true)
		time.Sleep(20 * time.Second) // Failures before the grant do not count.
		a.hold()
		contend(t, b.leaseRig, primary)
		a.wantAfter(25*time.Second, false, "")
		a.Fails.Store(false)
		time.Sleep(2 * time.Second)
		a.Fails.Store(true)
		a.wantAfter(9*time.Second, false, "")
		a.wantAfter(5*time.Second, true, failedForTenSeconds)
	})
}

func TestChangedCheckBeginsTheStartTimeAgain(t *testing.T) {
	withCheckedMachines(t, startedByTheJob, func(t *testing.T, a, b *checkedMachine) {
		a.hold()
		contend(t, b.leaseRig, primary)
		time.Sleep(5 * time.Second)
		a.Fails.Store(true)
		a.configure("other", startedByTheJob)
		a.wantAfter(29*time.Second, false, "")
		a.wantAfter(4*time.Second, true, "db has failed its check for 30s (timeout)")
	})
}

func TestDrainThatHasBegunNeverBecomesAFailover(t *testing.T) {
	withCheckedMachines(t, "db.failover=2s", func(t *testing.T, a, b *checkedMachine) {
		a.hold()
		contend(t, b.leaseRig, primary)
		assert.Must(t, a.DrainService("db", ""))
		a.wantAfter(2*time.Second, true, "")
		a.Fails.Store(true)
		a.wantAfter(10*time.Second, true, "")
	})
}

func TestUnfitContenderTakesOnlyALeaseThatStaysFree(t *testing.T) {
	withCheckedMachines(t, "db.failover=10s", func(t *testing.T, a, _ *checkedMachine) {
		a.Fails.Store(true)
		time.Sleep(2100 * time.Millisecond) // One failure is enough.
		_, err := a.API.AcquireClaim(t.Context(), a.claim(), 0)
		leasetest.WantStatus(t, err, http.StatusServiceUnavailable, "unfit")
		job := contend(t, a.leaseRig, primary)
		time.Sleep(1900 * time.Millisecond)
		assert.Equal(t, "it holds the lease before 3 s", job.holds.Load(), false)
		time.Sleep(2 * time.Second)
		assert.Equal(t, "it holds and renews it later", job.holds.Load(), true)
	})
}

func TestWithoutTheOptionAFailingMachineTakesALeaseAtOnce(t *testing.T) {
	withCheckedMachines(t, "db.interval=30s db.failures=1", func(t *testing.T, a, b *checkedMachine) {
		a.Fails.Store(true)
		time.Sleep(35 * time.Second)
		a.hold()
		contend(t, b.leaseRig, primary)
		a.wantAfter(15*time.Second, false, "")
		a.Fails.Store(false)
		time.Sleep(1500 * time.Millisecond)
		assert.Equal(t, "the offers soon after the server's start", b.OffersOfDB(), "a:5432 leased=true ")
	})
}

func TestGrantsCauseAtMostOneCheckASecondAndNoneAfterTheLease(t *testing.T) {
	withCheckedMachines(t, "db.interval=30s db.failures=1", func(t *testing.T, a, _ *checkedMachine) {
		a.Fails.Store(true)
		time.Sleep(35 * time.Second)
		a.Runs.Store(0)
		for i := range 20 {
			claim := a.claim()
			claim.Holder += strconv.Itoa(i)
			_, err := a.API.AcquireClaim(t.Context(), claim, 0)
			assert.Must(t, errors.Join(err, a.API.ReleaseClaim(t.Context(), claim)))
			time.Sleep(100 * time.Millisecond)
		}
		time.Sleep(25 * time.Second)
		assert.AtMost(t, "runs", int(a.Runs.Load()), 5)
	})
}

func TestAgentWarnsOfAFailoverThatCannotWork(t *testing.T) {
	withCheckedMachines(t, "db.failover=10s", func(t *testing.T, a, _ *checkedMachine) {
		a.Request(http.MethodPost, "/api/v1/leases/db", `{"holder":"h","services":{"db":"0.0.0.0:5433"}}`)
		clitest.WantTexts(t, a.get("/api/v1/warnings"), "a lease names db=5433, but the check with the option failover is for db=5432")
		time.Sleep(2 * time.Minute)
		clitest.WantTexts(t, a.get("/api/v1/warnings"), "no job on this machine")
		a.hold()
		clitest.WantTexts(t, a.get("/api/v1/warnings"), "200 []")

	})
}
