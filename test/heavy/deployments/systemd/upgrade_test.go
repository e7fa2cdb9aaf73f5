package systemd

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/test/heavy/deployments/internal/recipe"
)

var rollingRestart = recipe.Section{Page: "docs/agent/upgrading.md", Heading: "Rolling restart"}.Block(0)

// An upgrade is a site that began with the latest release, and whose agents restart under load.
type upgrade struct {
	site
	release string // release is the revision of the latest release.

	mu     sync.Mutex
	agents []recipe.Agent // agents has the order of webMachines.
}

// newUpgrade follows the production page of the latest release, without the monitoring.
func newUpgrade(t *testing.T) *upgrade {
	u := &upgrade{site: newSite(t)}
	u.release = strings.TrimSpace(u.workstation.Run("bash -c '. .ci/step; latest_release'"))
	for _, name := range webMachines {
		u.workstation.Run("machine start " + name + " " + addressOf(name))
	}
	u.workstation.Run("NEW=$(git rev-parse HEAD); git checkout -q " + u.release)
	for _, block := range []recipe.Block{buildStep.Block(0), configureStep.Block(0), configureStep.Block(1)} {
		u.workstation.Follow(block.At(u.release))
	}
	u.workstation.Run(`echo 'on-query = "cat"' >>~/selkie-site/agent.toml`)
	u.workstation.Follow(configureStep.Block(2).At(u.release))
	for _, block := range []recipe.Block{startStep.Block(0), serviceStep.Block(0), serviceStep.Block(1), jobStep.Block(0)} {
		for _, name := range webMachines {
			u.follow(name, block.At(u.release))
		}
	}
	for _, name := range webMachines {
		u.recordJob(name)
		u.agents = append(u.agents, u.connect(name))
	}
	u.awaitOutput(serviceStep.Block(2))
	u.awaitOutput(jobStep.Block(1))
	return u
}

// recordJob replaces the page's job with one that records its runs.
func (u *upgrade) recordJob(machine string) {
	u.t.Helper()
	u.run(machine, fmt.Sprintf(`systemctl stop report
		install -o report /dev/null /var/tmp/runs
		cat >/usr/local/bin/report-scheduler <<'JOB'`+"\n%sJOB"+`
		mkdir /etc/systemd/system/report.service.d
		printf '[Service]\nEnvironment=PLACE=%s\n' >/etc/systemd/system/report.service.d/place.conf
		systemctl daemon-reload
		systemctl start report`, recipe.Job("cat >>/var/tmp/runs"), machine))
}

// connect reaches an agent through root's socket, because the page gives it no admin token.
func (u *upgrade) connect(machine string) recipe.Agent {
	u.t.Helper()
	pid := u.workstation.Run(`pgrep -P "$(cat "$SANDBOX/machines/` + machine + `/pid")" -x systemd`)
	c, err := client.New("unix:///proc/"+strings.TrimSpace(pid)+"/root/run/selkie/7946.sock", client.Options{})
	if err != nil {
		u.t.Fatal(err)
	}
	return recipe.Agent{ID: u.agentID(machine), Addr: addressOf(machine) + ":7946", Client: c, Running: true}
}

func (u *upgrade) agentID(machine string) string {
	u.t.Helper()
	return machine + "/" + strings.TrimSpace(u.run(machine, "systemctl show --value -p MainPID selkie"))
}

func (u *upgrade) currentAgents() []recipe.Agent {
	u.mu.Lock()
	defer u.mu.Unlock()
	return slices.Clone(u.agents)
}

func (u *upgrade) setAgent(index int, id string, running bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.agents[index].ID, u.agents[index].Running = id, running
}

// runs returns the runs of the job on all machines, which share a clock.
func (u *upgrade) runs() []recipe.Run {
	u.t.Helper()
	return recipe.AwaitRuns(u.t, 1, func() string {
		return u.workstation.Run("for name in " + strings.Join(webMachines, " ") +
			"; do machine run $name cat /var/tmp/runs; done | sort -k 4n")
	})
}

// restartAgents follows a block on one machine at a time. The job must keep its lease meanwhile.
func (u *upgrade) restartAgents(block recipe.Block) {
	u.t.Helper()
	before := u.runs()
	for i, name := range webMachines {
		u.setAgent(i, u.agentID(name), false)
		u.follow(name, block)
		u.setAgent(i, u.agentID(name), true)
		u.awaitOutput(jobStep.Block(1))
	}
	recipe.Consistently(u.t, twoTTLs, func() error {
		if runs := u.runs(); !slices.Equal(runs, before) {
			return fmt.Errorf("the runs of the job were %v, and are now %v", before, runs)
		}
		return nil
	})
	last := before[len(before)-1]
	u.awaitText(`selkie leader status | awk '$1 == "report" {print $3, $4}'`, fmt.Sprintln(last.Place, last.Token))
}

// install builds the package of a revision, and moves the machines to it.
func (u *upgrade) install(revision string) {
	u.t.Helper()
	u.workstation.Run("git checkout -q " + revision)
	u.workstation.Follow(upgradeStep.Block(0))
	u.restartAgents(upgradeStep.Block(1))
	want := "v" + strings.TrimSpace(u.workstation.Run("deploy/package/version"))
	for _, agent := range u.currentAgents() {
		self, err := agent.Client.Self(u.t.Context())
		if err != nil || self.Version != want {
			u.t.Fatalf("%s runs %q, want %s: %v", agent.ID, self.Version, want, err)
		}
	}
}

// editAgents changes the agents' settings with a script of sed, and restarts them.
func (u *upgrade) editAgents(edit string) {
	u.t.Helper()
	for _, name := range webMachines {
		u.run(name, "sed -i '"+edit+"' /etc/selkie/agent.toml")
	}
	u.restartAgents(rollingRestart)
}

// editJobs changes the job's unit with a script of sed, and restarts it. The holder comes last, so
// that the lease is handed over only once.
func (u *upgrade) editJobs(edit string) {
	u.t.Helper()
	script := "sed -i '" + edit + "' /etc/systemd/system/report.service; systemctl daemon-reload; systemctl restart report"
	before := u.runs()
	place := before[len(before)-1].Place
	for _, name := range webMachines {
		if name != place {
			u.run(name, script)
		}
	}
	u.run(place, script)
	if runs := u.runs(); len(runs) != len(before)+1 {
		u.t.Fatalf("the runs of the job were %v, and are now %v", before, runs)
	}
}

func TestUpgradeAndRollbackUnderLoadLoseNothing(t *testing.T) {
	u := newUpgrade(t)
	// The job of 0.11 uses a token. The upgrade steps move it to the app socket, which 0.11 lacks.
	variables := regexp.MustCompile(`Environment=SELKIE_ADMIN=.*`).FindString(jobStep.Block(0).At(u.release).Text(t))
	setting := regexp.MustCompile(`app-token-file = .*`).FindString(configureStep.Block(1).At(u.release).Text(t))
	load := recipe.StartLoad(t, u.currentAgents)
	u.run("web-1", `systemd-run --unit load bash -c 'while curl -fsS -m 5 -o /dev/null http://10.0.0.6/; do sleep 0.05; done'`)

	t.Log("the upgrade")
	u.install("$NEW")
	if variables != "" {
		u.editJobs("/^Environment=SELKIE_ADMIN=/d")
		u.editAgents("/^app-token-file/d")
	}
	load.WantWrites()

	t.Log("the rollback")
	if variables != "" {
		u.editAgents("$a " + setting)
		u.editJobs("/^User=/a " + variables)
	}
	u.install(u.release)
	load.Stop()
	load.WantWrites()

	u.run("web-1", "systemctl is-active load")
	recipe.WantCleanHandovers(t, u.runs())
	logs := make(map[string]string)
	for _, name := range webMachines {
		logs[name] = u.run(name, "journalctl -u selkie")
		if log := u.run(name, "journalctl -u report"); strings.Contains(log, "Scheduled restart") {
			t.Errorf("the job on %s has failed:\n%s", name, log)
		}
	}
	recipe.WantNobodyDown(t, logs)
}
