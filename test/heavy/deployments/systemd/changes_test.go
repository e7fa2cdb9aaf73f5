package systemd

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/test/heavy/deployments/internal/recipe"
)

func changeTask(heading string) recipe.Section {
	return recipe.Section{Page: "docs/agent/changes.md", Heading: heading}
}

var (
	addMachine    = changeTask("Add a machine")
	removeMachine = changeTask("Remove a machine")
	renameMachine = changeTask("Rename a machine")
	addVoters     = changeTask("Add voters")
	removeVoters  = changeTask("Remove voters")
	replaceVoter  = changeTask("Replace a voter")
	renameVoter   = changeTask("Rename a voter")
	retireService = changeTask("Retire a service")
	loseVoters    = changeTask("Go on after losing most voters")

	restartAgent = addVoters.Block(1)
)

const firstVoters = "web-1 web-2 web-3"

func addressOf(machine string) string {
	return fmt.Sprintf("10.0.0.%d", 4+machine[len(machine)-1]-'0')
}

// about returns a block with a machine in place of the page's example, which is web-4.
func (c *cluster) about(machine string, block recipe.Block) string {
	return strings.NewReplacer("web-4", machine, addressOf("web-4"), addressOf(machine)).Replace(block.Text(c.t))
}

func (c *cluster) install(machine string) {
	c.t.Helper()
	c.workstation.Run("machine start " + machine + " " + addressOf(machine))
	c.workstation.Run(c.about(machine, addMachine.Block(0)))
	c.follow(machine, startStep.Block(0), serviceStep.Block(0), serviceStep.Block(1), jobStep.Block(0))
	c.machines = append(c.machines, machine)
}

func (c *cluster) add(machine string) {
	c.t.Helper()
	c.install(machine)
	c.scrape(append(c.targets, addressOf(machine)+":7947"))
}

// configure edits the agent's file on some machines, as a reader does with settings from the page.
func (c *cluster) configure(settings string, machines ...string) {
	c.t.Helper()
	var script strings.Builder
	for line := range strings.Lines(settings) {
		name, _, _ := strings.Cut(line, " = ")
		fmt.Fprintf(&script, "grep -q '^%s = ' /etc/selkie/agent.toml\n", name)
		fmt.Fprintf(&script, "sed -i '/^%s = /c %s' /etc/selkie/agent.toml\n", name, strings.TrimSpace(line))
	}
	for _, machine := range machines {
		c.run(machine, script.String())
	}
}

// quoted returns a list of strings in the form that TOML and YAML share.
func quoted(list []string) string {
	return `["` + strings.Join(list, `", "`) + `"]`
}

// scrape gives Prometheus other targets.
func (c *cluster) scrape(targets []string) {
	c.t.Helper()
	c.targets = targets
	c.run("web-1", "sed -i 's/targets: .*/targets: "+quoted(targets)+"/' /etc/prometheus/prometheus.yml")
	c.run("web-1", "systemctl reload prometheus")
}

// wantLine fails the test unless a file on web-1 has the line that a block of the page shows.
func (c *cluster) wantLine(file string, block recipe.Block) {
	c.t.Helper()
	want := block.Text(c.t)
	if got := c.run("web-1", "cat "+file); !strings.Contains(got, want) {
		c.t.Fatalf("%s lacks the line %q:\n%s", file, want, got)
	}
}

// unlist takes a machine out of the seeds and the targets of Prometheus.
func (c *cluster) unlist(machine string) {
	c.t.Helper()
	address := addressOf(machine)
	c.seeds = slices.DeleteFunc(c.seeds, func(seed string) bool { return seed == address })
	for _, name := range c.machines {
		c.configure("join = "+quoted(c.seeds), name)
		c.run(name, "selkie reload")
	}
	c.scrape(slices.DeleteFunc(c.targets, func(target string) bool { return target == address+":7947" }))
}

func (c *cluster) removeDead(machine string) {
	c.t.Helper()
	c.awaitText(`selkie members | awk '$1 == "`+machine+`" {print $3}'`, "down")
	c.run("web-1", c.about(machine, removeMachine.Block(1)))
	c.unlist(machine)
}

// awaitServers waits until the load balancer leads to exactly these servers.
func (c *cluster) awaitServers(want string) {
	c.t.Helper()
	c.awaitText(serviceStep.Block(2).Text(c.t), want)
}

func TestChangesOfMachinesAndServicesEndHealthy(t *testing.T) {
	c := newCluster(t)

	c.add("web-4")
	c.wantLine("/etc/prometheus/prometheus.yml", addMachine.Block(1))
	c.finish("add a machine", firstVoters)
	c.awaitServers("web-1 web-2 web-3 web-4")

	c.follow("web-4", renameMachine.Block(0))
	c.finish("rename a machine", firstVoters)
	c.awaitText(`selkie members | awk '/10.0.0.8/ {print $1, $3}'`, "app-4 alive")

	c.follow("web-4", removeMachine.Block(0))
	c.cutPower("web-4")
	c.unlist("web-4")
	c.wantLine("/etc/selkie/agent.toml", removeMachine.Block(2))
	c.wantLine("/etc/prometheus/prometheus.yml", removeMachine.Block(3))
	c.finish("remove a living machine", firstVoters)

	c.add("web-4")
	c.awaitServers("web-1 web-2 web-3 web-4")
	c.cutPower("web-4")
	c.removeDead("web-4")
	c.finish("remove a dead machine", firstVoters)
	c.awaitServers("web-1 web-2 web-3")

	c.failDuringDrain()

	c.run("web-1", "cp /etc/prometheus/expect-web.yml .")
	c.follow("web-1", retireService.Block(0))
	for _, name := range c.machines {
		c.follow(name, retireService.Block(1))
		c.configure(retireService.Block(2).Text(t), name)
		c.follow(name, retireService.Block(3))
	}
	c.finish("retire a service", firstVoters)

	t.Log("only the production page's own rule misses a service that has ended cleanly")
	c.run("web-1", "cp expect-web.yml /etc/prometheus; systemctl reload prometheus")
	c.awaitText(query(`count(ALERTS{alertname="WebAbsent"})`), "1")
	c.awaitAlerts("WebAbsent")
}

// failDuringDrain checks that draining all servers is a warning, and that a failure of the only
// undrained one is an outage.
func (c *cluster) failDuringDrain() {
	c.run("web-1", "selkie drain 'kernel update'")
	c.run("web-2", "selkie drain --service web deploy")
	c.run("web-3", "selkie drain --service web deploy")
	c.awaitAlerts("SelkieServiceDrained")
	c.awaitHealth("warning")

	c.run("web-3", "selkie resume --service web --wait 30s; systemctl stop web")
	c.awaitHealth("outage")
	c.awaitFiring("SelkieServiceUnavailable")
	c.awaitFiring("SelkieOutage")

	c.run("web-1", "selkie resume")
	c.run("web-2", "selkie resume --service web")
	c.run("web-3", "systemctl start web")
	c.finish("end an outage during a drain", firstVoters)
}

func TestChangesOfVotersEndHealthy(t *testing.T) {
	c := newCluster(t)

	c.add("web-4")
	c.add("web-5")
	c.configure(addVoters.Block(0).Text(t), c.machines...)
	c.followEverywhere(restartAgent)
	c.finish("add voters", "web-1 web-2 web-3 web-4 web-5")

	for _, name := range []string{"web-4", "web-5", "web-1", "web-2", "web-3"} {
		c.configure(removeVoters.Block(0).Text(t), name)
		c.follow(name, removeVoters.Block(1))
	}
	c.finish("remove voters", firstVoters)

	c.configure(replaceVoter.Block(0).Text(t), c.machines...)
	c.followOn(restartAgent, "web-1", "web-2", "web-4", "web-5")
	c.follow("web-3", replaceVoter.Block(1))
	c.finish("replace a voter", "web-1 web-2 web-4")

	c.configure(renameVoter.Block(0).Text(t), c.machines...)
	c.followOn(restartAgent, "web-1", "web-2", "web-3", "web-5")
	c.follow("web-4", renameMachine.Block(0))
	c.finish("rename a voter", "app-4 web-1 web-2")

	c.cutPower("web-2")
	c.cutPower("web-4")
	c.goOnWithout("web-2", "app-4")
	c.finish("go on with one voter among three machines", "web-1")
}

func (c *cluster) goOnWithout(voters ...string) {
	c.t.Helper()
	c.awaitHealth("outage")
	for _, name := range voters {
		c.removeDead(name)
	}
	c.configure(loseVoters.Block(0).Text(c.t), c.machines...)
	c.followEverywhere(restartAgent)
	c.follow("web-1", loseVoters.Block(1))
}

func TestChangesAfterALostMajorityEndHealthy(t *testing.T) {
	c := newCluster(t)

	c.cutPower("web-2")
	c.cutPower("web-3")
	c.goOnWithout("web-2", "web-3")
	c.finish("go on alone", "web-1")
	c.run("web-1", "selkie services web")
	c.awaitServers("web-1")

	c.add("web-2")
	c.add("web-3")
	c.configure(strings.Replace(addVoters.Block(0).Text(t), `, "web-4", "web-5"`, "", 1), "web-1")
	c.followEverywhere(restartAgent)
	c.finish("return to three voters", firstVoters)

	c.cutPower("web-2")
	c.cutPower("web-3")
	c.install("web-2")
	c.install("web-3")
	c.follow("web-1", loseVoters.Block(1))
	c.finish("give the lost names to fresh machines", firstVoters)
}
