package leases

import (
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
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
		"a replica":               {holder: "rw.db", standby: "ro.db", want: explained},
		"a replica with a check":  {holder: "rw.db", standby: "ro.db", hasCheck: true, want: explained},
		"the option failover":     {holder: "rw.db", standby: "ro.db", hasCheck: true, options: "db.failover=10s", want: explained},
		"a replaced primary":      {holder: "ro.db", standby: "rw.db", want: explained},
		"the label of the holder": {holder: "rw.db", standby: "rw.db", want: "[a ]"},
		"no label":                {holder: "rw.db", standby: "db", want: "[a ]"},
		"a failing check":         {holder: "rw.db", standby: "ro.db", hasCheck: true, fails: true},
		"a job starts the server": {holder: "rw.db", standby: "ro.db", hasCheck: true, fails: true, options: "db.standby=true"},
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
				if c.want != "[a ]" {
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
