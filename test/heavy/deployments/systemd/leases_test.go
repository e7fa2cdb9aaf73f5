package systemd

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/test/heavy/deployments/internal/recipe"
)

var jobUnit = recipe.Section{Page: "docs/agent/leases.md", Heading: "Under systemd"}.Block(0)

// twoTTLs is long enough for a lease to be lost, and for a unit to be restarted.
const twoTTLs = 10 * time.Second

// wantOrder checks that one timestamp of a unit is not after another one.
func (c container) wantOrder(unit, event, laterUnit, laterEvent string) {
	c.t.Helper()
	c.run(fmt.Sprintf("test %s -le %s",
		c.property(unit, event+"TimestampMonotonic"), c.property(laterUnit, laterEvent+"TimestampMonotonic")))
}

func (c container) lines() string { return c.run("cat /var/tmp/runs") }

// install lets the container play three machines. On web-1, the units selkie and report are the
// shipped and the printed one. web-2 runs a copy of the job's unit, which is called rival, and
// web-3 only votes.
func (c container) install() {
	c.t.Helper()
	const units = "/etc/systemd/system/"
	c.run(recipe.Read(c.t, "deploy/package/postinstall.sh"))
	c.run(createJobUser.Text(c.t))
	c.run("mkdir -m 0755 /etc/selkie; selkie keygen /etc/selkie/key; install -o report /dev/null /var/tmp/runs")
	c.write("/usr/local/bin/report-scheduler", "0755", recipe.Job("cat >>/var/tmp/runs"))
	c.write("/etc/selkie/agent.toml", "0644", `join = ["127.0.0.1:7946", "127.0.0.2:7946"]
voters = ["web-1", "web-2", "web-3"]`)
	for i, name := range []string{"selkie", "selkie-2", "selkie-3"} {
		unit := recipe.Read(c.t, "deploy/selkie.service")
		settings := fmt.Sprintf("[Service]\nEnvironment=SELKIE_NAME=web-%d SELKIE_BIND=127.0.0.%[1]d", i+1)
		if i > 0 {
			unit = strings.ReplaceAll(unit, "Directory=selkie", "Directory="+name)
			unit = strings.ReplaceAll(unit, "ReadWritePaths=-/run/selkie-app", "BindPaths=/run/"+name+"-app:/run/selkie-app")
			settings += " SELKIE_ADMIN=/run/" + name + "/7946.sock\nExecStartPre="
			c.run("install -d -m 2750 -o selkie -g selkie-app /run/" + name + "-app")
		}
		c.write(units+name+".service", "0644", unit)
		c.write(units+name+".service.d/machine.conf", "0644", settings)
	}
	c.write(units+"report.service", "0644", jobUnit.Text(c.t))
	c.write(units+"report.service.d/machine.conf", "0644", "[Service]\nEnvironment=PLACE=web-1")
	c.write(units+"rival.service", "0644", strings.ReplaceAll(jobUnit.Text(c.t), "selkie.service", "selkie-2.service"))
	c.write(units+"rival.service.d/machine.conf", "0644", "[Service]\nEnvironment=PLACE=web-2 SELKIE_ADMIN=/run/selkie-2-app/7946.sock")
	c.run("systemctl enable selkie selkie-2 selkie-3 report")
}

func TestUnitOfAJobUnderALease(t *testing.T) {
	c := newContainer(t)
	c.install()

	t.Log("the boot starts the job after the agent")
	c.run("systemctl start multi-user.target")
	recipe.AwaitRuns(t, 1, c.lines)
	c.wantOrder("selkie", "ActiveEnter", "report", "InactiveExit")
	c.want("report", "NRestarts", "0")

	t.Log("a unit that is stopped while it waits has not failed")
	c.run("systemctl start rival")
	recipe.Eventually(t, recipe.Patience, func() error {
		_, err := c.shell.Try("inside journalctl -u rival --grep 'waiting for the lease'")
		return err
	})
	c.run("systemctl stop rival")
	c.want("rival", "ActiveState", "inactive")
	c.run("systemctl start rival")

	t.Log("a restart of the agent keeps the job running")
	c.wantUninterruptedJob("systemctl restart selkie")

	t.Log("the job's user has neither the key nor control, but can follow the other recipes")
	wantConfinedJob(t, c.run)
	c.runCrontab()
	c.holdFloatingIP()

	t.Log("a unit that is stopped hands over, and has not failed")
	for i, unit := range []string{"report", "rival"} {
		c.run("systemctl stop " + unit)
		c.want(unit, "ActiveState", "inactive")
		recipe.AwaitRuns(t, i+2, c.lines)
		c.run("systemctl start " + unit)
	}

	t.Log("when both stop, as in a shutdown, the agent outlasts the job")
	c.run("systemctl stop report selkie") // systemctl queues both jobs without waiting
	c.wantOrder("report", "InactiveEnter", "selkie", "ActiveExit")
	recipe.WantCleanHandovers(t, recipe.AwaitRuns(t, 4, c.lines))
	c.run("systemctl start selkie report; systemctl restart rival")
	recipe.AwaitRuns(t, 5, c.lines)

	t.Log("an agent that is stopped stays stopped, and the job moves")
	c.run("systemctl stop selkie")
	recipe.AwaitRuns(t, 6, c.lines)
	recipe.Consistently(t, twoTTLs, func() error {
		if state := c.property("selkie", "ActiveState"); state != "inactive" {
			return fmt.Errorf("the agent is %s", state)
		}
		return nil
	})

	t.Log("the job contends again when its agent is back")
	c.run("systemctl start selkie; systemctl stop rival")
	recipe.AwaitRuns(t, 7, c.lines)
}
