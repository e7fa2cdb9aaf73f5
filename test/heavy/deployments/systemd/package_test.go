package systemd

import (
	"regexp"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/test/heavy/deployments/internal/recipe"
)

var (
	checkCommand  = recipe.Section{Page: "docs/agent/install.md", Heading: "systemd"}.Block(1)
	startCommands = recipe.Section{Page: "docs/agent/install.md", Heading: "systemd"}.Block(2)
)

// installPackage installs old.deb or new.deb, and keeps an edited configuration file. The
// container has useradd, but no record of its package.
func (c container) installPackage(name string) {
	c.t.Helper()
	c.shell.Run(`cp "$SANDBOX"/packages/` + name + `.deb "$SANDBOX"/root/var/tmp/selkie.deb`)
	c.run("mkdir -p /var/lib/dpkg /var/log; dpkg --force-depends --force-confold -i /var/tmp/selkie.deb")
}

// configure puts settings at the top of the sample file, whose addresses it moves to loopback.
func (c container) configure(settings string) {
	c.t.Helper()
	const path = "/etc/selkie/agent.toml"
	sample := strings.NewReplacer("10.0.0.0/24", "127.0.0.7", "10.0.0.", "127.0.0.").Replace(c.run("cat " + path))
	c.write(path, "0644", settings+"\n"+sample)
}

// follow runs a block of the manual as root, and returns all of its output and its exit code.
func (c container) follow(block recipe.Block) string {
	c.t.Helper()
	return c.run(`sudo() { "$@"; }; set +e; (set -e` + "\n" + block.Text(c.t) + `) 2>&1; echo "exit code $?"`)
}

func (c container) wantMatch(text string, patterns ...string) {
	c.t.Helper()
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(text) {
			c.t.Fatalf("this does not match %s:\n%s", pattern, text)
		}
	}
}

const (
	isValid     = `^the configuration is valid\nexit code 0$`
	voterOfHost = `echo "voters = ['$(uname -n)']"`
)

// wantKeyAndData restarts the agent. Alone, it must have its maps and its Raft log, and then a
// member with the key must join it.
func (c container) wantKeyAndData() {
	c.t.Helper()
	c.run(`systemctl restart selkie
		test "$(selkie map get settings rate)" = 200
		ls -l /proc/$(systemctl show --value -p MainPID selkie)/fd | grep -q /var/lib/selkie/leader/raft.db
		test -z "$(find /var/lib/selkie -name '*.aside-*')"
		systemd-run --unit selkie-peer selkie agent --bind 127.0.0.5 --join 127.0.0.7 --key-file /var/tmp/key --admin /run/peer.sock
		selkie wait --members 2 --timeout 1m
		systemctl stop selkie-peer`)
}

// The package "old" is the latest release. Settings that name another key and another data
// directory must not cut a member off from those that it has been using.
func TestUpgradeAndRollbackKeepTheKeyAndTheData(t *testing.T) {
	const (
		ignored     = "key-file = '/etc/selkie/unused.key'\ndata-dir = '/var/lib/selkie/unused'"
		copyTheUnit = `sed '/^ExecStart=/s|--packaged|--key-file ${CREDENTIALS_DIRECTORY}/key --data-dir %S/selkie|' \
			/usr/lib/systemd/system/selkie.service >/etc/systemd/system/selkie.service`
	)
	for _, v := range []struct {
		name, settings, change string
		warnings               []string
	}{
		{name: "sample", settings: "key-file = '/etc/selkie/key'"},
		{name: "ignored settings", settings: ignored, warnings: []string{
			"key-file has no effect, because the service uses /etc/selkie/key", "data-dir has no effect, because the service uses /var/lib/selkie",
		}},
		{name: "copy of the unit with flags", settings: ignored, change: copyTheUnit, warnings: []string{
			"key-file has no effect, because it is overridden by --key-file", "data-dir has no effect, because it is overridden by --data-dir",
		}},
	} {
		t.Run(v.name, func(t *testing.T) {
			c := newContainer(t)
			c.installPackage("old")
			c.configure(c.run(voterOfHost))
			c.write("/etc/systemd/system/selkie.service.d/override.conf", "0644", "[Service]\nEnvironment=SELKIE_NAME=%H")
			c.run(v.change + `
				selkie keygen /etc/selkie/key; cp /etc/selkie/key /var/tmp/key
				selkie keygen /etc/selkie/unused.key; chown selkie /etc/selkie/unused.key
				systemctl daemon-reload; systemctl enable --now selkie
				selkie map set settings rate 200`)
			c.configure(v.settings) // The state directory has data by now.
			c.wantKeyAndData()

			c.installPackage("new")
			checked := c.follow(checkCommand)
			c.wantMatch(checked, append(v.warnings, "valid\nexit code 0$")...)
			if v.warnings == nil {
				c.wantMatch(checked, isValid)
			}
			c.run("selkie members") // the check has left the running agent its socket
			c.wantKeyAndData()
			for _, report := range []string{
				"selkie doctor || true", "selkie reload 2>&1",
				"journalctl _SYSTEMD_INVOCATION_ID=" + c.property("selkie", "InvocationID"),
			} {
				c.wantMatch(c.run(report), v.warnings...)
			}

			c.installPackage("old")
			c.wantKeyAndData()
		})
	}
}

func TestFreshVoterIsCheckedAndStartedAsTheManualSays(t *testing.T) {
	c := newContainer(t)
	c.installPackage("new")
	c.run("ip addr add 10.0.0.7/24 dev lo")
	defer c.run("ip addr del 10.0.0.7/24 dev lo")
	c.write("/etc/selkie/agent.toml", "0644", c.run("cat /etc/selkie/agent.toml; "+voterOfHost))
	c.wantMatch(c.follow(checkCommand), "there is no key in /etc/selkie/key", "exit code 2$")
	c.run("selkie keygen /etc/selkie/key")
	c.wantMatch(c.follow(checkCommand), isValid)
	c.wantMatch(c.run("find /var/lib/selkie ! -user selkie; find /run/systemd/system /run -maxdepth 1 -name 'selkie-check*'; systemctl -q --failed list-units 'selkie*'"), "^$")
	c.wantMatch(c.follow(startCommands), c.run("uname -n")+" +10.0.0.7:7946", "exit code 0$")
	c.wantMatch(c.follow(checkCommand), isValid)

	t.Log("a reload does not hide that the key has changed")
	c.run("selkie keygen /var/tmp/next.key; cat /var/tmp/next.key >>/etc/selkie/key; rm /var/tmp/next.key")
	c.wantMatch(c.run("selkie reload 2>&1"), "/etc/selkie/key has changed.*restart")
}

func TestOtherKeyFileAndDataDirectoryTakeEffect(t *testing.T) {
	c := newContainer(t)
	c.installPackage("new")
	c.configure("")
	c.run("selkie keygen /etc/selkie/key; systemctl start selkie; selkie map set settings rate 200; systemctl stop selkie")
	c.configure("key-file = '/var/lib/selkie/key'\ndata-dir = '/srv/selkie'")
	c.run("install -d -o selkie /srv/selkie; mv /var/lib/selkie/* /srv/selkie; mv /etc/selkie/key /var/lib/selkie/key; chown selkie /var/lib/selkie/key")
	c.wantMatch(c.follow(checkCommand), "data-dir: /srv/selkie: read-only file system", "exit code 1$")
	c.write("/etc/systemd/system/selkie.service.d/override.conf", "0644", "[Service]\nReadWritePaths=/srv/selkie")
	c.run("systemctl daemon-reload")
	c.wantMatch(c.follow(checkCommand), isValid)
	c.wantMatch(c.run("systemctl start selkie; selkie map get settings rate"), "^200$")

	t.Log("the agent can write this key file")
	id := strings.TrimPrefix(c.run("selkie keygen /etc/selkie/next.key 2>&1"), "key ")
	c.run("selkie keys add /etc/selkie/next.key; selkie keys use " + id + "; systemctl restart selkie")
	c.wantMatch(c.run("journalctl -u selkie"), "packets are encrypted key="+id)
}

func TestTLSNeedsNoKeyAndNoChangeOfTheUnit(t *testing.T) {
	c := newContainer(t)
	c.installPackage("new")
	c.configure("tls-cert = '/etc/selkie/tls.crt'\ntls-key = '/etc/selkie/tls.key'\ntls-ca = '/etc/selkie/tls.crt'\ntls-peer = 'members.example.com'")
	c.run(`openssl req -config /dev/null -x509 -newkey ed25519 -nodes -subj /CN=member -addext subjectAltName=DNS:members.example.com \
		-keyout /etc/selkie/tls.key -out /etc/selkie/tls.crt
		chmod 0644 /etc/selkie/tls.crt`)
	c.wantMatch(c.follow(checkCommand), "tls-key.*permission denied", "exit code 2$")
	c.run("chown selkie /etc/selkie/tls.key")
	c.wantMatch(c.follow(checkCommand), "valid\nexit code 0$")
	c.wantMatch(c.run("systemctl start selkie; selkie info"), "certificate +expires")
}

func TestAgentStartsWithoutTheGroupOfJobs(t *testing.T) {
	c := newContainer(t)
	c.installPackage("new")
	c.configure("")
	c.run("groupdel selkie-app; rm -rf /run/selkie-app; selkie keygen /etc/selkie/key; systemctl start selkie; selkie members")
	c.run("test ! -e /run/selkie-app/7946.sock")
}
