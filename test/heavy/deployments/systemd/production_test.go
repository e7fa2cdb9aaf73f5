package systemd

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/test/heavy/deployments/internal/recipe"
)

func productionStep(heading string) recipe.Section {
	return recipe.Section{Page: "docs/production.md", Heading: heading}
}

var (
	buildStep     = productionStep("1. Build the package")
	configureStep = productionStep("2. Write the configuration")
	startStep     = productionStep("3. Start the agents")
	serviceStep   = productionStep("4. Put a service behind a load balancer")
	jobStep       = productionStep("5. Run a job on one machine at a time")
	monitorStep   = productionStep("6. Monitor the cluster")
	killStep      = productionStep("7. Kill a machine")
	replaceStep   = productionStep("8. Replace it")
	upgradeStep   = productionStep("9. Upgrade")
	backupStep    = productionStep("10. Back up the maps")
)

var webMachines = []string{"web-1", "web-2", "web-3"}

// The machines have no SSH server, so this stands in for scp. It is the only command of the page
// that is not real.
const fakeScp = `scp() {
	local source=${*: -2:1} target=${*: -1}
	local address=${target%:*}
	tar -cC "$(dirname "$source")" "$(basename "$source")" | machine run "web-$((${address##*.} - 4))" tar -xC "/root/${target#*:}"
}`

// A site is the workstation of the production page, and its machines.
type site struct {
	t           *testing.T
	workstation *recipe.Shell
}

func newSite(t *testing.T) site {
	repository, err := filepath.Abs(recipe.Repository)
	if err != nil {
		t.Fatal(err)
	}
	s := site{t, recipe.NewShell(t, t.TempDir())}
	s.workstation.Run(fmt.Sprintf(`git clone -q '%[1]s' .
		PATH=$PATH:'%[1]s/.ci/sandbox' GOPATH=$(go env GOPATH) GOCACHE=$(go env GOCACHE) GOENV=$(go env GOENV)
		XDG_CACHE_HOME=${XDG_CACHE_HOME:-$HOME/.cache} HOME='%s'
		%s`, repository, t.TempDir(), fakeScp))
	t.Cleanup(func() {
		for _, name := range slices.Concat(webMachines, []string{"web-4", "web-5"}) {
			if t.Failed() {
				t.Log(s.try(name, "journalctl -n 30 -u selkie -u report -u haproxy -u prometheus; systemctl --failed"))
			}
			s.workstation.Try("machine cut-power " + name)
		}
	})
	return s
}

func (s site) try(machine, script string) (string, error) {
	return s.workstation.Try("machine run " + machine + " bash -ec \"$(cat <<'SCRIPT'\n" + script + "\nSCRIPT\n)\"")
}

func (s site) run(machine, script string) string {
	s.t.Helper()
	output, err := s.try(machine, script)
	if err != nil {
		s.t.Fatalf("on %s: %v", machine, err)
	}
	return output
}

// follow runs code blocks of the page on a machine.
func (s site) follow(machine string, blocks ...recipe.Block) {
	s.t.Helper()
	for _, block := range blocks {
		s.run(machine, block.Text(s.t))
	}
}

// varying matches the ages, the Raft leader and the holder in what the page prints.
var varying = regexp.MustCompile(`(over )?\b(\d+m)?\d+s\b|Raft leader|\breachable|web-\d:\d+:\w+ +web-\d +\d+`)

func normalize(output string) string {
	return strings.Join(strings.Fields(varying.ReplaceAllString(output, "*")), " ")
}

// awaitOutput repeats a block on web-1 until it prints what the next block shows.
func (s site) awaitOutput(command recipe.Block) {
	s.t.Helper()
	s.awaitText(command.Text(s.t), command.Block(command.Index+1).Text(s.t))
}

func (s site) awaitText(script, want string) {
	s.t.Helper()
	recipe.Eventually(s.t, 90*time.Second, func() error {
		got, err := s.try("web-1", script)
		if err == nil && normalize(got) != normalize(want) {
			return fmt.Errorf("%s\nprints\n%s\ninstead of\n%s", script, got, want)
		}
		return err
	})
}

// holder is a command that prints the name of the machine that runs the job.
const holder = `selkie leader status | awk '$1 == "report" {print $3}'`

func query(expression string) string {
	return `curl -fsS localhost:9090/api/v1/query --data-urlencode 'query=` + expression + `' | grep -o '"[0-9]*"]' | tr -d '"]'`
}

// newProductionSite follows the page until three machines run the service and the job, and
// Prometheus watches them.
func newProductionSite(t *testing.T) site {
	s := newSite(t)
	for i, name := range webMachines {
		s.workstation.Run(fmt.Sprintf("machine start %s 10.0.0.%d", name, 5+i))
	}
	s.workstation.Follow(buildStep.Block(0), configureStep.Block(0), configureStep.Block(1), configureStep.Block(2))
	for _, name := range webMachines {
		s.follow(name, startStep.Block(0))
	}
	s.awaitOutput(startStep.Block(1))
	// The first agent stays ready while it copies the members of a newcomer, but cannot vouch for
	// the cluster then.
	s.awaitText(`selkie info -o json | sed -n '/"incomplete"/p'`, "")
	s.run("web-1", "selkie access --members 3 --refuses-key none")

	t.Log("the service and the job")
	for _, name := range webMachines {
		s.follow(name, serviceStep.Block(0), serviceStep.Block(1), jobStep.Block(0))
	}
	s.awaitOutput(serviceStep.Block(2))
	s.awaitOutput(jobStep.Block(1))

	t.Log("monitoring")
	// A machine inherits the packages of the host, but not their directories in /var.
	s.run("web-1", "if id prometheus; then install -d -o prometheus /var/lib/prometheus; fi")
	s.follow("web-1", monitorStep.Block(0), monitorStep.Block(1))
	s.awaitText(query(`count(selkie_members{state="alive"} == 3)`), "3")
	s.run("web-1", "curl -fsS "+regexp.MustCompile(`http://\S+:9090[\w/]*`).FindString(monitorStep.Text(t))+" | grep -c SelkieAgentGone")
	return s
}

func TestProductionPage(t *testing.T) {
	s := newProductionSite(t)

	wantConfinedJob(t, func(script string) string { return s.run("web-1", script) })

	t.Log("a backup undoes a mistake")
	s.run("web-2", "selkie map set settings rate 100")
	s.follow("web-2", backupStep.Block(0))
	s.run("web-2", "mv /var/backups/settings-*.jsonl /var/backups/settings-20270101-030000.jsonl")
	s.run("web-2", "selkie map set settings rate 0; selkie map set settings mistake 1")
	s.follow("web-2", backupStep.Block(1))
	s.awaitText("selkie map list settings", "rate=100")

	t.Log("the machine with the job loses power")
	s.run("web-1", "systemctl stop report")
	s.run("web-2", "systemctl stop report")
	s.awaitText(holder, "web-3")
	s.run("web-2", "systemctl start report")
	s.workstation.Run("machine cut-power web-3")
	s.awaitOutput(killStep.Block(0))
	s.awaitText(serviceStep.Block(2).Text(t), "web-1 web-2")
	s.awaitText(holder, "web-2")
	s.run("web-1", "systemctl start report; selkie top --once | grep ^WARNING; selkie why web-3")
	s.awaitText(query(`count(ALERTS{alertname="SelkieAgentGone"})`), "1")

	t.Log("a fresh machine replaces it")
	s.workstation.Run("machine start web-3 10.0.0.7")
	s.workstation.Follow(replaceStep.Block(0))
	s.follow("web-3", startStep.Block(0), serviceStep.Block(0), serviceStep.Block(1), jobStep.Block(0))
	s.awaitOutput(jobStep.Block(1))
	s.awaitOutput(serviceStep.Block(2))

	t.Log("an upgrade fails no request, and keeps the job running")
	const version, job = "dpkg-query -W -f '${Version}' selkie", "pgrep -of '^/bin/sh /usr/local/bin/report-scheduler'"
	oldVersion, oldJob := s.run("web-1", version), s.run("web-2", job)
	s.workstation.Run("git -c user.name=Test -c user.email=test@example.com commit -q --allow-empty -m 'Stand in for a new release'")
	s.workstation.Follow(upgradeStep.Block(0))
	s.run("web-1", `systemd-run --unit load bash -c 'while curl -fsS -m 5 -o /dev/null http://10.0.0.6/; do sleep 0.05; done'`)
	for _, name := range webMachines {
		s.follow(name, upgradeStep.Block(1))
		s.run(name, fmt.Sprintf(`dpkg --compare-versions "$(%s)" gt %s`, version, oldVersion))
	}
	s.awaitOutput(jobStep.Block(1))
	s.run("web-1", "systemctl is-active load")
	if newJob := s.run("web-2", job); newJob != oldJob {
		t.Errorf("the job was process %s, and is now %s", oldJob, newJob)
	}
	for _, name := range webMachines {
		s.follow(name, monitorStep.Block(1))
	}
}
