package recipes

import (
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// newRollout returns the machines of the production guide, with its key and its first settings.
func newRollout(t *testing.T) []*machine {
	t.Helper()
	all := newMachines(t, "web-1 10.0.0.5", "web-2 10.0.0.6", "web-3 10.0.0.7")
	settings := regexp.MustCompile(`(?m)^bind = .*\njoin = .*\nuse-hostname = .*\n`).FindString(shipped(t, "docs/production.md"))
	for _, m := range all {
		m.write("/etc/agent.toml", settings, 0o600)
		m.write("/etc/key", strings.Repeat("A", 42)+"E=\n", 0o600)
		m.mkdir("/tmp")
	}
	return all
}

func (m *machine) startGuideAgent(args ...string) *daemon {
	m.t.Helper()
	return m.startAgent(append([]string{"selkie", "agent", "--key-file", "/etc/key", "--data-dir", "/data"}, args...)...)
}

func TestFirstRolloutOfTheProductionGuideWaitsForEachMachine(t *testing.T) {
	t.Parallel()
	all := newRollout(t)
	for _, m := range all[1:] {
		m.network.Run(t, "", "ip", "link", "set", "eth0", "down")
	}
	for _, m := range all {
		m.network.Run(t, "", "ip", "link", "set", "eth0", "up")
		m.startGuideAgent("--config", "/etc/agent.toml")
		if m == all[0] {
			assert.Equal(t, "what init says", m.run("selkie", "init"), "started a new cluster\n")
		}
		m.run("selkie", "wait", "--ready", "--timeout", "30s")
		m.run("selkie", "map", "set", "installed", m.name, "yes")
	}
	wantOneCluster(t, all)
	assert.Equal(t, "the first write", all[2].run("selkie", "map", "get", "installed", "web-1"), "yes")
}

func TestMachineWithATrialValueIsToldHowToJoin(t *testing.T) {
	t.Parallel()
	all := newRollout(t)
	for _, m := range all[:2] {
		m.startGuideAgent("--config", "/etc/agent.toml")
	}
	all[0].run("selkie", "wait", "--ready", "--members", "2")
	all[0].run("selkie", "map", "set", "settings", "database", "real", "--sync")
	clone := all[2]
	trial := clone.startGuideAgent("--bind", "10.0.0.7")
	clone.run("selkie", "map", "set", "settings", "database", "trial")
	trial.end(syscall.SIGTERM)

	agent := clone.startGuideAgent("--config", "/etc/agent.toml")
	agent.await(`selkie join --take-maps 10\.0\.0\.[56]:7946`)
	assert.Equal(t, "the value of the cluster", all[0].run("selkie", "map", "get", "settings", "database"), "real")
	said := clone.run("selkie", "join", "--take-maps", "10.0.0.5")
	assert.Equal(t, "the command names the backup: "+said, strings.Contains(said, "/data/maps.aside-"), true)
	clone.run("selkie", "wait", "--ready")
	assert.Equal(t, "the value of the clone", clone.run("selkie", "map", "get", "settings", "database"), "real")
}
