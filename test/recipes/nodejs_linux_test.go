package recipes

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/agenttest"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

// Each fault strikes the machine that holds the lease at that moment. They share one cluster,
// because a new group of voters waits 30 seconds before its first grant.
func TestNodeExampleOutlastsFaults(t *testing.T) {
	t.Parallel()
	all := startCrew(t)
	all[0].run("selkie", "map", "set", "settings", "start", settingValue)
	all.awaitAgreement(t, "start")
	began := time.Now()

	drainHolder(t, all)
	all.awaitAgreement(t, "drain")
	restartAgentOfHolder(t, all)
	all.awaitAgreement(t, "restart")
	pauseAgentOfHolder(t, all)
	all.awaitAgreement(t, "pause")
	cutOffHolder(t, all)
	all.awaitAgreement(t, "partition")

	killed := all.awaitHolder(t)
	killed.killedAt = time.Now()
	killed.program.Kill()
	survivors := all.without(killed)
	killed.replaceSetting("partition", "kill")
	survivors.awaitHolder(t)
	survivors.awaitAgreement(t, "kill")

	assert.AtMost(t, "the longest time without a worker for a shard", all.longestIdleTime(began), instanceTTL+2*time.Second)
	shutDownWorkers(t, survivors)
	all.wantOneHolderAtATime(t)
}

// startCrew starts three workers, which use the socket, HTTP and HTTPS, before their agents.
func startCrew(t *testing.T) crew {
	machines := newMachines(t, "socket 10.0.0.5", "http 10.0.0.6", "https 10.0.0.7")
	page := shipped(t, "docs/agent/access.md")
	inNewShell(t, machines[2].root, part(t, page, createAPICA))
	inNewShell(t, machines[2].root, part(t, page, issueAPICertificate))
	machines[0].mkdir("/run")
	machines[0].env = append(machines[0].env, "SELKIE_ADMIN=unix:///run/agent.sock")
	all := crew{
		startWorker(machines[0], "SELKIE_ADMIN=run/agent.sock"),
		startWorker(machines[1], "SELKIE_ADMIN=http://127.0.0.1:7947", withAppToken),
		startWorker(machines[2], "SELKIE_ADMIN=https://127.0.0.1:7947", withAppToken, "SELKIE_ADMIN_TLS_CA=api-ca.pem"),
	}
	flags := []string{
		"",
		"--admin http://127.0.0.1:7947 --app-token-file app-token",
		"--admin https://127.0.0.1:7947 --app-token-file app-token --admin-tls-cert api.pem --admin-tls-key api.key",
	}
	for i, w := range all {
		w.program.await(`ENOENT|ECONNREFUSED`)
		w.agentLine = strings.Fields(fmt.Sprintf("selkie agent --name %s --bind %v --join 10.0.0.5,10.0.0.6,10.0.0.7 "+
			"--insecure --data-dir /data --voters socket,http,https %s", w.name, w.ip, flags[i]))
		w.agent = w.startAgent(w.agentLine...)
	}
	return all
}

// The job takes longer to finish than a grant lasts, so it must be renewed after give_way.
func drainHolder(t *testing.T, all crew) {
	holder := all.awaitHolder(t)
	all.awaitPrimary(t, holder)
	holder.run("selkie", "drain", "maintenance")
	others := all.without(holder)
	others.awaitShards(t)
	successor := others.awaitHolder(t)
	all.awaitPrimary(t, successor)
	assert.Equal(t, "the fencing token of the finished job", holder.latest("finished").Token, holder.latest("working").Token)
	holder.replaceSetting("start", "drain")
	holder.run("selkie", "resume")
}

func restartAgentOfHolder(t *testing.T, all crew) {
	holder := all.awaitHolder(t)
	holder.agent.Stop()
	all.without(holder)[0].replaceSetting("drain", "restart")
	holder.agent = holder.startAgent(holder.agentLine...)
}

// The pause lasts until another worker has the lease, which takes longer than the TTL.
func pauseAgentOfHolder(t *testing.T, all crew) {
	holder := all.awaitHolder(t)
	holder.agent.Signal(syscall.SIGSTOP)
	others := all.without(holder)
	others.awaitTakeover(t)
	others[0].replaceSetting("restart", "pause")
	holder.agent.Signal(syscall.SIGCONT)
	all.wantOneHolderAtATime(t)
}

func cutOffHolder(t *testing.T, all crew) {
	holder := all.awaitHolder(t)
	holder.network.Filter(t, "ip", "input", "iifname eth0 drop")
	others := all.without(holder)
	for _, other := range others {
		other.network.Filter(t, "ip", "input", fmt.Sprintf("ip saddr %v drop", holder.ip))
	}
	// Each side writes, so that each has something to learn afterwards.
	holder.run("selkie", "map", "delete", "settings", "pause")
	others[0].run("selkie", "map", "set", "settings", "partition", settingValue)
	others.awaitTakeover(t)
	for _, w := range all {
		w.network.Filter(t, "ip", "input")
	}
}

// A worker exits with an error if the agent finds its release or its deregistration invalid.
func shutDownWorkers(t *testing.T, all crew) {
	for _, w := range all {
		w.program.Signal(syscall.SIGTERM)
	}
	for _, w := range all {
		state := w.program.Wait()
		assert.Equal(t, "the exit code on "+w.name, state.ExitCode(), 0)
	}
	for _, w := range all {
		// An instance that had only expired would still be listed. The command fails, because no
		// endpoint is usable.
		// The killed instance first no longer listens, and then expires.
		agenttest.Eventually(t, instanceTTL, func() error {
			listed, _ := w.try("selkie", "services", "--all")
			if !strings.Contains(listed, "not renewed") || regexp.MustCompile(`web +`+w.addr()).MatchString(listed) {
				return fmt.Errorf("%s should list the killed instance, and not its own:\n%s", w.name, listed)
			}
			return nil
		})
	}
}

// A machine that dies closes no connection, so the worker has to notice the silence by itself.
func TestNodeExampleFollowsAnAgentWhoseMachineHasDied(t *testing.T) {
	t.Parallel()
	machines := newMachines(t, "agent 10.0.0.5", "worker 10.0.0.6")
	remote := machines[0]
	remote.write("/app-token", workerToken, 0o600)
	line := strings.Fields("selkie agent --bind 10.0.0.5 --insecure --admin http://10.0.0.5:7947 --app-token-file app-token")
	agent := remote.startAgent(line...)
	remote.run("selkie", "map", "set", "settings", "before", settingValue)
	w := startWorker(machines[1], "SELKIE_ADMIN=http://10.0.0.5:7947", withAppToken)
	crew{w}.awaitSetting(t, "before")
	crew{w}.awaitShards(t)

	w.network.Filter(t, "ip", "input", "iifname eth0 drop")
	var oldConnections []string
	sockets := w.network.Run(t, "", "ss", "-Htn", "state", "established")
	for _, match := range regexp.MustCompile(`10\.0\.0\.6:(\d+)`).FindAllStringSubmatch(sockets, -1) {
		oldConnections = append(oldConnections, "tcp dport "+match[1]+" drop")
	}
	if len(oldConnections) < 2 {
		t.Fatalf("the two streams are not open:\n%s", sockets)
	}
	agent.Kill()
	remote.startAgent(line...)
	remote.run("selkie", "map", "set", "settings", "after", settingValue)
	remote.run("selkie", "register", "web=9090", "--ttl", "5m")
	// The machine returns, but the worker never learns that its old connections have ended.
	w.network.Filter(t, "ip", "input", oldConnections...)

	crew{w}.awaitSetting(t, "after")
	awaitWorkers(t, func() error {
		endpoints := w.latest("endpoints").Endpoints
		if !slices.Contains(endpoints, "10.0.0.5:8080") || !slices.Contains(endpoints, "10.0.0.5:9090") {
			return fmt.Errorf("the endpoints are %q", endpoints)
		}
		return nil
	})
	for _, e := range w.events("settings") {
		assert.Equal(t, "the number of settings", len(e.Settings), 1)
	}
}
