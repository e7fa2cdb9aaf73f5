package leases

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/internal/chans"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/servicetag"
	"github.com/selkie-go/selkie/leader"
)

// listed returns the member and the reason of each offer that a name selects.
func (m *checkedMachine) listed(name string, all bool) (offers string) {
	m.t.Helper()
	found, err := m.API.Services(m.t.Context(), name, all)
	assert.Must(m.t, err)
	for _, o := range found {
		offers += "[" + o.Member + " " + o.Reason + "]"
	}
	return offers
}

func TestStandbySaysWhyItsLabelGetsNoCalls(t *testing.T) {
	const explained = "[b " + servicetag.WaitingStandby + "]"
	for name, c := range map[string]struct {
		holder, standby, options string
		hasCheck, fails          bool
		want                     string
	}{
		"another label":           {holder: "rw.db", standby: "backup.db", want: explained},
		"the option failover":     {holder: "rw.db", standby: "ro.db", hasCheck: true, options: "db.failover=10s", want: explained},
		"a replaced primary":      {holder: "ro.db", standby: "rw.db", want: explained},
		"the label of the holder": {holder: "rw.db", standby: "rw.db", want: "[a ]"},
		"no label":                {holder: "rw.db", standby: "db", want: "[a ][b " + servicetag.IdleStandby + "]"},
		"a failing check":         {holder: "rw.db", standby: "backup.db", hasCheck: true, fails: true, want: explained},
		"a failing replica":       {holder: "rw.db", standby: "ro.db", hasCheck: true, fails: true, want: "[b timeout]"},
		"a job starts the server": {holder: "rw.db", standby: "ro.db", hasCheck: true, fails: true, options: "db.standby=true", want: "[b standby: timeout]"},
	} {
		t.Run(name, func(t *testing.T) {
			withCheckedMachines(t, "", func(t *testing.T, a, b *checkedMachine) {
				check := ""
				if c.hasCheck {
					check = "db=exec=true"
				}
				a.Offer(t, c.holder+"=5432", "", "")
				b.Offer(t, c.standby+"=5432", check, c.options)
				b.Fails.Store(c.fails)
				a.hold()
				contend(t, b.leaseRig, primary)
				time.Sleep(10 * time.Second)
				assert.Equal(t, "the offers", a.listed(c.standby, true), c.want)
				assert.Equal(t, "the endpoints of the service", a.endpoints(), "a")
				if !strings.HasPrefix(c.want, "[a ]") {
					assert.Equal(t, "the endpoints of the label", a.listed(c.standby, false), "")
				}
			})
		})
	}
}

func TestReplicaKeepsItsLabelAndServesItsOwnServiceAfterATakeover(t *testing.T) {
	withCheckedMachines(t, "", func(t *testing.T, a, b *checkedMachine) {
		a.Offer(t, "rw.db=5432", "", "")
		b.Offer(t, "ro.db=5432 db-ro=5432", "db-ro=exec=true", "db-ro.standby=true")
		claim := a.take("db")
		contend(t, b.leaseRig, primary)
		time.Sleep(5 * time.Second)
		assert.Equal(t, "the replicas", a.listed("db-ro", false), "[b ]")

		assert.Must(t, a.API.ReleaseClaim(t.Context(), claim))
		time.Sleep(time.Second)
		assert.Equal(t, "the holder", a.endpoints(), "b")
		assert.Equal(t, "the label of the new holder", a.listed("ro.db", false), "[b ]")
		assert.Equal(t, "the label of the former holder", a.listed("rw.db", false), "")

		contend(t, a.leaseRig, primary)
		time.Sleep(time.Second)
		clitest.WantTexts(t, b.get("/api/v1/health"), "rw.db has no usable endpoint")
	})
}

// restartStandby replaces the parts of an agent that is no voter, and gives them an instance. Only
// the agent's directory remains.
func (m *checkedMachine) restartStandby(instance string) {
	m.t.Helper()
	m.leases.Close(time.Second)
	m.services.Close()
	assert.Must(m.t, m.node.SetServices(nil))
	m.start(m.t, leader.Config{Voters: oneVoter.voters, TTL: 5 * time.Second})
	m.Offer(m.t, instance+"=5432", "", "")
	time.Sleep(time.Second)
}

func TestReplacedPrimaryGetsNoCallsAfterARestartOfItsAgent(t *testing.T) {
	withCheckedMachines(t, "", func(t *testing.T, a, b *checkedMachine) {
		a.Offer(t, "ro.db=5432", "", "")
		b.Offer(t, "rw.db=5432", "", "")
		assert.Must(t, b.API.ReleaseClaim(t.Context(), b.take("db")))
		claim := a.take("db")

		for range 2 {
			b.restartStandby("rw.db")
			assert.Equal(t, "the endpoints of the label", a.listed("rw.db", false), "")
			assert.Equal(t, "those on its own machine", b.listed("rw.db", false), "")
			assert.Equal(t, "the offers", a.listed("rw.db", true), "[b standby: another member holds its lease]")
		}

		b.restartStandby("rw.backup.db")
		assert.Equal(t, "the old label beside a new one", a.listed("rw.db", false), "")
		assert.Equal(t, "the new label", a.listed("backup.db", false), "[b ]")

		assert.Must(t, a.API.ReleaseClaim(t.Context(), claim))
		time.Sleep(time.Second)
		assert.Equal(t, "the label once the service follows no lease", a.listed("rw.db", false), "[b ]")
	})
}

func TestFormerPrimaryServesAsAReplicaUnderANewLabel(t *testing.T) {
	withCheckedMachines(t, "", func(t *testing.T, a, b *checkedMachine) {
		a.Offer(t, "rw.db=5432", "", "")
		b.Offer(t, "rw.db=5432", "", "")
		assert.Must(t, b.API.ReleaseClaim(t.Context(), b.take("db")))
		a.take("db")

		b.restartStandby("ro.db")
		assert.Equal(t, "the replicas", a.listed("ro.db", false), "[b ]")
		assert.Equal(t, "the primary", a.listed("rw.db", false), "[a ]")
	})
}

func TestWaitingReplicaGetsOnlyTheReads(t *testing.T) {
	for _, holder := range []string{"rw.db", "db"} {
		t.Run(holder, func(t *testing.T) {
			withCheckedMachines(t, "", func(t *testing.T, a, b *checkedMachine) {
				a.Offer(t, holder+"=5432", "db=exec=true", "")
				b.Offer(t, "ro.db=5432", "db=exec=true", "")
				a.hold()
				contend(t, b.leaseRig, primary)
				time.Sleep(5 * time.Second)
				assert.Equal(t, "the replicas", a.listed("ro.db", false), "[b ]")
				assert.Equal(t, "the endpoints of the service", a.endpoints(), "a")
				clitest.WantTexts(t, a.get("/api/v1/services?all=true"), `"only_for":"ro"`)
				clitest.WantTexts(t, a.get("/api/v1/health"), `"health":"ok"`)
				clitest.WantTexts(t, b.get("/metrics"), `selkie_service_label_usable{label="ro",service="db"} 1`)

				a.Fails.Store(true)
				time.Sleep(10 * time.Second)
				assert.Equal(t, "the replicas beside a failing holder", a.listed("ro.db", false), "[b ]")
				assert.Equal(t, "the endpoints beside a failing holder", a.endpoints(), "")

				b.Fails.Store(true)
				time.Sleep(10 * time.Second)
				assert.Equal(t, "the replicas that fail", a.listed("ro.db", false), "")
			})
		})
	}
}

func TestReplicaGetsNoOtherCallsBetweenTwoHolders(t *testing.T) {
	withCheckedMachines(t, "", func(t *testing.T, a, b *checkedMachine) {
		a.Offer(t, "rw.db=5432", "", "")
		b.Offer(t, "ro.v2.db=5432", "", "")
		claim := a.take("db")
		_, err := b.API.AcquireClaim(t.Context(), b.claim(), 0)
		assert.Equal(t, "the replica is refused", err != nil, true)
		assert.Must(t, a.API.ReleaseClaim(t.Context(), claim))
		time.Sleep(time.Second)
		assert.Equal(t, "the replicas", a.listed("ro.db", false), "[b ]")
		assert.Equal(t, "its other label", a.listed("v2.db", false), "")
		assert.Equal(t, "the endpoints of the service", a.endpoints(), "")

		a.take("db")
		b.restartStandby("ro.v2.db")
		assert.Equal(t, "the replicas after a restart", a.listed("ro.db", false), "[b ]")
		assert.Equal(t, "its other label after a restart", a.listed("v2.db", false), "")
	})
}

func TestFormerHolderGetsNoReadsWhileItWaits(t *testing.T) {
	for _, heldAs := range []string{"ro.db", "rw.db", "db"} {
		t.Run(heldAs, func(t *testing.T) {
			withCheckedMachines(t, "", func(t *testing.T, a, b *checkedMachine) {
				a.Offer(t, "rw.db=5432", "", "")
				b.Offer(t, heldAs+"=5432", "", "")
				assert.Must(t, b.API.ReleaseClaim(t.Context(), b.take("db")))
				a.take("db")
				time.Sleep(time.Second)
				assert.Equal(t, "the replicas", a.listed("ro.db", false), "")

				b.restartStandby("ro.db")
				contend(t, b.leaseRig, primary)
				time.Sleep(time.Second)
				assert.Equal(t, "the offers after a restart", a.listed("ro.db", true), "[b "+servicetag.WaitingStandby+"]")
			})
		})
	}
}

func TestFailingHolderGivesWayOnlyToAStandbyWithItsLabels(t *testing.T) {
	for name, c := range map[string]struct{ holder, standby, options, failure string }{
		"a replica":           {"rw.db", "ro.db", "", ""},
		"no label":            {"rw.db", "db", "", ""},
		"one of two labels":   {"rw.v1.db", "rw.db", "", ""},
		"more labels":         {"rw.db", "rw.v1.db", "", failedForAMinute},
		"a holder without":    {"db", "ro.db", "", failedForAMinute},
		"a promoted replica":  {"ro.db", "rw.db", "", failedForAMinute},
		"the option failover": {"rw.db", "ro.db", "db.failover=10s", failedForTenSeconds},
	} {
		t.Run(name, func(t *testing.T) {
			if c.standby != "ro.db" {
				long.Only(t)
			}
			withCheckedMachines(t, "", func(t *testing.T, a, b *checkedMachine) {
				a.Offer(t, c.holder+"=5432", "db=exec=true", c.options)
				b.Offer(t, c.standby+"=5432", "db=exec=true", c.options)
				a.hold()
				contend(t, b.leaseRig, primary)
				a.Fails.Store(true)
				a.wantAfter(75*time.Second, c.failure != "", c.failure)
			})
		})
	}
}

func TestFailoverPrefersAStandbyWithTheLabelsToANearerOne(t *testing.T) {
	long.Only(t)
	t.Parallel()
	withLeaseRigs(t, "abc", oneVoter, func(t *testing.T, rigs []*leaseRig) {
		var machines []*checkedMachine
		for i, instance := range []string{"rw.db", "ro.db", "rw.db"} {
			rigs[i].Offer(t, instance+"=5432", "db=exec=true", "")
			machines = append(machines, &checkedMachine{leaseRig: rigs[i], t: t})
		}
		a, b, c := machines[0], machines[1], machines[2]
		a.AwaitGrants(t)
		a.runJob(false, c.lag)
		turnsOfReplica := b.runJob(true, func() {})
		c.runJob(true, func() {})
		time.Sleep(80 * time.Second)
		assert.Equal(t, "the primary", a.listed("rw.db", false), "[c ]")
		assert.Equal(t, "the replicas", a.listed("ro.db", false), "[b ]")
		assert.Equal(t, "the turns of the replica", turnsOfReplica.Load(), int64(0))
	})
}

// withLabelledMachines gives each machine an instance with a check. The first is the voter, and has
// no instance.
func withLabelledMachines(t *testing.T, instances []string, test func(t *testing.T, machines []*checkedMachine)) {
	t.Helper()
	withLeaseRigs(t, "abcd"[:len(instances)+1], oneVoter, func(t *testing.T, rigs []*leaseRig) {
		var machines []*checkedMachine
		for _, rig := range rigs {
			machines = append(machines, &checkedMachine{leaseRig: rig, t: t})
		}
		for i, instance := range instances {
			if instance != "" {
				rigs[i+1].Offer(t, instance+"=5432", "db=exec=true", "")
			}
		}
		rigs[0].AwaitGrants(t)
		test(t, machines)
	})
}

func TestStandbyWithTheLabelsFollowsAHolderThatHasNotFailed(t *testing.T) {
	ends := map[string]func(t *testing.T, holder *checkedMachine){
		"crash": func(t *testing.T, holder *checkedMachine) { assert.Must(t, holder.node.Close()) },
		"drain": func(t *testing.T, holder *checkedMachine) { assert.Must(t, holder.DrainService("db", "a test")) },
	}
	for name, end := range ends {
		for _, unsuited := range []string{"ro.db", "db", ""} {
			t.Run(name+"/"+unsuited, func(t *testing.T) {
				t.Parallel()
				withLabelledMachines(t, []string{"rw.db", unsuited, "rw.db"}, func(t *testing.T, machines []*checkedMachine) {
					a, b, c, d := machines[0], machines[1], machines[2], machines[3]
					b.runJob(true, func() {})
					turnsOfUnsuited := c.runJob(true, func() {}) // It has waited longest.
					d.runJob(true, func() {})
					time.Sleep(5 * time.Second)
					clitest.WantTexts(t, a.get("/api/v1/health"), `"health":"ok"`)

					end(t, b)
					time.Sleep(15 * time.Second)
					assert.Equal(t, "the primary", a.listed("rw.db", false), "[d ]")
					assert.Equal(t, "the turns of the other standby", turnsOfUnsuited.Load(), int64(0))
				})
			})
		}
	}
}

func TestReplicaTakesOverIfTheStandbyWithTheLabelsCannot(t *testing.T) {
	for name, disable := range map[string]func(*checkedMachine){
		"it fails":      func(m *checkedMachine) { m.Fails.Store(true) },
		"it is drained": func(m *checkedMachine) { assert.Must(m.t, m.DrainService("db", "a test")) },
		"it has died":   func(m *checkedMachine) { assert.Must(m.t, m.node.Close()) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withLabelledMachines(t, []string{"rw.db", "ro.db", "rw.db"}, func(t *testing.T, machines []*checkedMachine) {
				a, b, c, d := machines[0], machines[1], machines[2], machines[3]
				b.runJob(true, func() {})
				c.runJob(true, func() {})
				d.runJob(true, func() {})
				disable(d)
				time.Sleep(15 * time.Second)
				assert.Must(t, b.node.Close())
				time.Sleep(20 * time.Second)
				assert.Equal(t, "the holder", a.endpoints(), "c")
			})
		})
	}
}

func TestLabelOfAHolderThatIsDownIsReportedAsLost(t *testing.T) {
	withLabelledMachines(t, []string{"rw.db", "ro.db"}, func(t *testing.T, machines []*checkedMachine) {
		a, b, c := machines[0], machines[1], machines[2]
		b.runJob(true, func() {})
		c.runJob(true, func() {})
		assert.Must(t, b.node.Close())
		time.Sleep(30 * time.Second)
		assert.Equal(t, "the holder", a.endpoints(), "c")
		clitest.WantTexts(t, a.get("/api/v1/health"), "rw.db has no usable endpoint")
	})
}

func TestCrashingJobsWithTheLabelsDoNotStarveAMachineWithout(t *testing.T) {
	withLabelledMachines(t, []string{"v1.db", "v2.db", "v1.db"}, func(t *testing.T, machines []*checkedMachine) {
		crashAgainAndAgain := func(m *checkedMachine) {
			for turn := 0; chans.Sleep(t.Context(), time.Second) == nil; turn++ {
				claim := m.claim()
				claim.Holder += fmt.Sprint(turn)
				if _, err := m.API.AcquireClaim(t.Context(), claim, time.Minute); err == nil {
					_ = chans.Sleep(t.Context(), 2*time.Second) // It fails only at the end of the test.
					_ = m.API.ReleaseClaim(t.Context(), claim)  // So does this.
				}
			}
		}
		go crashAgainAndAgain(machines[1])
		go crashAgainAndAgain(machines[3])
		time.Sleep(time.Second)
		machines[2].runJob(true, func() {})
		time.Sleep(15 * time.Second)
		assert.Equal(t, "the holder", machines[0].endpoints(), "c")
	})
}
