package systemd

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/test/heavy/deployments/internal/recipe"
)

func leaseSection(heading string) recipe.Section {
	return recipe.Section{Page: "docs/agent/leases.md", Heading: heading}
}

var (
	createJobUser = leaseSection("3. Give the job a user").Block(0)
	crontab       = leaseSection("From cron").Block(0)
	floatingIP    = recipe.Section{Page: "docs/reference/leases.md", Heading: "An address without a health check"}.Block(0)
)

// wantConfinedJob checks what the user of the running unit "report" can do with that unit's
// variables. The function run executes a script as root on the job's machine.
func wantConfinedJob(t *testing.T, run func(script string) string) {
	t.Helper()
	const asJob = `user=$(stat -c %U /proc/$(systemctl show --value -p MainPID report))
		setpriv --reuid $user --regid $(id -g $user) --init-groups env $(systemctl show --value -p Environment report) `
	run(asJob + "selkie members")
	for command, want := range map[string]string{
		"cat /etc/selkie/key":                        "permission denied",
		"cat /run/credentials/selkie.service/key":    "permission denied",
		"touch /run/selkie-app/1.sock":               "permission denied",
		"selkie leave --admin /run/selkie/7946.sock": "permission denied",
		"selkie leave":                               "admin role",
	} {
		said := run(asJob + command + " 2>&1 || echo failed")
		if !strings.Contains(strings.ToLower(said), want) || !strings.Contains(said, "failed") {
			t.Errorf("as the job, %q prints %q, want a failure with %q", command, said, want)
		}
	}
	const asStranger = "setpriv --reuid 65534 --regid 65534 --clear-groups "
	if said := run(asStranger + "selkie members --admin /run/selkie-app/7946.sock 2>&1 || true"); !strings.Contains(said, "permission denied") {
		t.Errorf("a user outside the group gets %q", said)
	}
}

// await repeats a script until it succeeds.
func (c container) await(script string) {
	c.t.Helper()
	recipe.Eventually(c.t, recipe.Patience, func() error {
		_, err := c.shell.Try("inside bash -e <<'SCRIPT'\n" + script + "\nSCRIPT")
		return err
	})
}

// wantUninterruptedJob checks that the job outlasts a script.
func (c container) wantUninterruptedJob(script string) {
	c.t.Helper()
	started := c.lines()
	c.run(script)
	recipe.Consistently(c.t, twoTTLs, func() error {
		if lines := c.lines(); lines != started {
			return fmt.Errorf("the job was interrupted:\n%s", lines)
		}
		return nil
	})
	c.want("report", "NRestarts", "0")
}

// runCrontab runs the manual's crontab at once, with a shell in place of cron.
func (c container) runCrontab() {
	c.t.Helper()
	schedule := regexp.MustCompile(`(?m)^([\d*]+ ){5}`)
	c.write("/var/tmp/crontab", "0644", schedule.ReplaceAllString(crontab.Text(c.t), ""))
	c.write("/usr/local/bin/backup", "0755", "#!/bin/sh\necho $SELKIE_LEASE_TOKEN >~/backup")
	c.run("systemd-run --unit report-cron --uid report sh -a /var/tmp/crontab")
	c.await("grep -q '[0-9]' ~report/backup")
	c.run("systemctl stop report-cron")
}

// holdFloatingIP checks that the unit's capabilities suffice to add the address and announce it.
func (c container) holdFloatingIP() {
	c.t.Helper()
	c.run(`ip link add eth0 up type veth peer name neighbour
		ip link set neighbour up`)
	defer c.run("ip link delete eth0")
	unit := regexp.MustCompile(`(?m)^ExecStart=.*\n`).ReplaceAllLiteralString(jobUnit.Text(c.t), floatingIP.Text(c.t))
	c.write("/etc/systemd/system/report-vip.service", "0644", unit)
	c.run("systemctl start report-vip")
	c.await("ip address show eth0 | grep -q 10.0.0.100/32")
	// An ARP frame has the EtherType 0x0806, and the sender's IP address at offset 28.
	c.run(`timeout 60 python3 -c '
import socket
arp = socket.socket(socket.AF_PACKET, socket.SOCK_RAW)
arp.bind(("neighbour", 0x0806))
assert socket.inet_ntoa(arp.recv(64)[28:32]) == "10.0.0.100"'`)
	c.want("report-vip", "User", "report")
	c.run("systemctl stop report-vip")
}
