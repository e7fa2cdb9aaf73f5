package releases

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// This file has what an operator does on each of the ordinary days.

// startProduction starts machines together, as the seeds and voters of a cluster. They get one
// entry, and the deletion of another.
func startProduction(d *day, machines []*Agent) {
	d.t.Helper()
	d.configure(machines, machines, machines)
	d.boot(machines...)
	d.awaitMembers(machines...)
	d.set(machines[0], "database", "production")
	d.set(machines[0], "obsolete", "yes")
	d.remove(machines[0], "obsolete")
	d.awaitEntries(machines...)
	d.awaitVoters(machines...)
}

// This is step 3 of docs/production.md, by a tool that creates each machine only when the one
// before it is ready.
func rollOutMachineByMachine(d *day) {
	all := d.web(1, 3)
	d.configure(all, all, all)
	for _, a := range all {
		d.boot(a)
		d.overcome(a, waitUntilReady, initCluster)
		d.set(a, "installed-"+a.Name, "yes")
	}
	d.wantOneCluster(all...)
	d.runJob(all[2])
}

// The later machines run already, so they refuse connections instead of being silent.
func rollOutOnIdleMachines(d *day) {
	d.setPower(true, d.web(1, 3)...)
	rollOutMachineByMachine(d)
}

// These are the tasks of docs/agent/changes.md that add and remove machines and voters. One of the
// machines leaves, and the other dies.
func growToThreeAndBack(d *day) {
	all, alone := d.web(1, 3), d.web(1, 1)
	first, second, third := all[0], all[1], all[2]
	startProduction(d, alone)
	for _, a := range all[1:] {
		d.configure([]*Agent{a}, alone, alone)
		d.boot(a)
		d.repeat(a, waitUntilReady)
	}
	d.configure(all, all, all)
	for _, a := range all {
		d.restart(a)
	}
	d.awaitVoters(all...)
	d.wantOneCluster(all...)
	d.runJob(third)

	d.configure(all, all, alone)
	for _, a := range slices.Backward(all) {
		d.restartWithoutVote(a)
	}
	d.wantOneCluster(all...)
	d.set(third, "last-words", third.Name)
	d.shutDown(third)
	d.cutPower(second)
	d.await(func() error { return first.lists(second, "down") })
	d.overcome(first, "selkie map set m shrunk yes --sync --timeout 2s", removeMember, second.Name)
	d.written["shrunk"] = "yes"
	d.configure(alone, alone, alone)
	d.run(first, "selkie reload")
	d.runJob(first)

	d.restart(first)
	d.wantOneCluster(first)
}

// This is step 8 of docs/production.md for each machine, beginning with the first seed.
func replaceAllInPlace(d *day) {
	all := d.web(1, 3)
	startProduction(d, all)
	d.runJob(all[0])
	for _, a := range all {
		d.cutPower(a)
		assert.Must(d.t, os.RemoveAll(dataDir(a)))
		d.boot(a)
		d.wantOneCluster(all...)
		d.awaitVoters(all...)
	}
	d.runJob(all[0])
}

// For each machine, these are three tasks of docs/agent/changes.md: add a machine, replace a voter,
// and remove a machine.
func replaceAllByOthers(d *day) {
	startProduction(d, d.web(1, 3))
	for i := 1; i <= 3; i++ {
		before, during, after := d.web(i, i+2), d.web(i, i+3), d.web(i+1, i+3)
		retiring, fresh := during[0], during[3]
		d.configure(during, before, before)
		d.boot(fresh)
		d.awaitMembers(during...)

		d.configure(during, before, after)
		for _, a := range after {
			d.restart(a)
		}
		d.restartWithoutVote(retiring)
		d.awaitVoters(after...)

		d.set(retiring, "last-words-"+retiring.Name, "yes")
		d.shutDown(retiring)
		d.configure(after, after, after)
		for _, a := range after {
			d.run(a, "selkie reload")
		}
		d.wantOneCluster(after...)
	}
	d.runJob(d.web(4, 6)[0])
}

// loseProduction exports the map of a cluster as docs/agent/maps.md does, and then loses all its
// machines. The export is left on the heir.
func loseProduction(d *day, heir *Agent) {
	lost := d.web(1, 3)
	startProduction(d, lost)
	d.wantOneCluster(lost...)
	export := d.repeat(lost[0], "selkie map list m --complete -o jsonl")
	assert.Must(d.t, os.WriteFile(filepath.Join(heir.Dir, "m.jsonl"), []byte(export), 0o600))
	d.cutPower(lost...)
}

func importExport(d *day, on *Agent) {
	d.t.Helper()
	d.run(on, "selkie map import m m.jsonl --replace --dry-run --timeout 1m")
	d.must(entries{}.check(on))
	d.run(on, "selkie map import m m.jsonl --replace --timeout 1m")
}

func restoreOntoANewCluster(d *day) {
	fresh := d.web(4, 6)
	loseProduction(d, fresh[1])
	d.configure(fresh, fresh, fresh)
	d.boot(fresh...)
	d.awaitMembers(fresh...)
	importExport(d, fresh[1])
	d.wantOneCluster(fresh...)
	d.runJob(fresh[0])
}

// The first new machine starts without seeds for the import, and the others follow it later.
func restoreOntoOneMachine(d *day) {
	fresh := d.web(4, 6)
	first := fresh[0]
	loseProduction(d, first)
	d.boot(first)
	d.awaitMembers(first)
	importExport(d, first)

	d.configure(fresh, fresh, fresh)
	d.restart(first)
	d.boot(fresh[1:]...)
	d.wantOneCluster(fresh...)
	d.runJob(first)
}

// The image of a member without a vote has a value that changes, and a key that is deleted, before
// the clone starts beside its original.
func cloneAMember(d *day) {
	voters, all := d.web(1, 3), d.web(1, 5)
	original, clone := all[3], all[4]
	startProduction(d, voters)
	d.configure(all, voters, voters)
	d.boot(original)
	d.awaitMembers(d.web(1, 4)...)
	d.set(original, "only-in-the-image", "yes")
	d.shutDown(original)
	d.cloneDisk(original, clone)

	d.boot(original)
	d.awaitMembers(d.web(1, 4)...)
	d.set(original, "database", "moved")
	d.remove(original, "only-in-the-image")
	d.boot(clone)
	d.wantOneCluster(all...)
	d.runJob(clone)
}

// Somebody has tried the agent on the machine from which the image is made. Its value is later than
// that of the cluster, so it would win a merge.
func cloneATrial(d *day) {
	voters, clones, template := d.web(1, 3), d.web(4, 5), d.web(6, 6)[0]
	startProduction(d, voters)
	d.boot(template)
	d.awaitMembers(template)
	d.run(template, "selkie map set m database value-of-the-trial --timeout 1m")
	d.shutDown(template)

	d.configure(clones, voters, voters)
	for _, clone := range clones {
		d.cloneDisk(template, clone)
		d.boot(clone)
		d.overcome(clone, waitUntilReady, takeMaps)
		d.awaitEntries(clone)
		d.awaitEntries(voters...)
		d.wantBackup(clone, "value-of-the-trial")
	}
	d.wantOneCluster(d.web(1, 5)...)
}

// runQuickStart takes the steps of docs/quickstart.md, and returns its agents, which have stopped.
func runQuickStart(d *day) []*Agent {
	const seed = "--join=127.0.0.1:7946"
	all := []*Agent{d.onLaptop(7946), d.onLaptop(7947, seed), d.onLaptop(7948, seed)}
	d.start(all...)
	d.awaitMembers(all...)
	d.set(all[0], "rate", "value-of-the-quick-start")
	d.set(all[0], "only-in-the-quick-start", "yes")
	d.awaitEntries(all...)
	all[2].Kill()
	for _, a := range slices.Backward(all[:2]) {
		d.run(a, "selkie leave")
		a.process.Wait()
	}
	return all
}

// The second run finds the maps of the first, and its log names the command for a clean start.
func repeatTheQuickStart(d *day) {
	all := runQuickStart(d)
	d.start(all...)
	d.wantOneCluster(all...)
	d.stop(all...)

	named := regexp.MustCompile(`to_discard="([^"]+)"`).FindStringSubmatch(all[0].process.Output())
	if named == nil {
		d.must(errors.New("the log names no command that discards the restored maps"))
	}
	d.run(all[0], named[1])
	d.outcome.remedies = append(d.outcome.remedies, named[1])
	clear(d.written)
	d.start(all...)
	d.wantOneCluster(all...)
	d.wantBackup(all[0], "value-of-the-quick-start")
}

// The second experiment begins on a new port, and then uses two ports of the first one again. One
// of those agents gets a seed, and the other is joined by hand.
func experimentOnAnotherPort(d *day) {
	runQuickStart(d)
	first, bySeed, byHand := d.onLaptop(7950), d.onLaptop(7947, "--join=127.0.0.1:7950"), d.onLaptop(7946)
	clear(d.written)
	d.start(first)
	d.awaitMembers(first)
	d.set(first, "rate", "5")

	d.start(bySeed)
	d.overcome(bySeed, waitUntilReady, takeMaps)
	d.wantOneCluster(first, bySeed)
	d.wantBackup(bySeed, "value-of-the-quick-start")

	d.start(byHand)
	d.awaitMembers(byHand)
	d.overcome(byHand, "selkie join --timeout 1m "+first.Addr, takeMaps)
	d.wantOneCluster(first, bySeed, byHand)
	d.wantBackup(byHand, "value-of-the-quick-start")
}

// All machines go off right after a write on each. The last seed returns first, and is written to
// before the others are back.
func rebootEverything(d *day, switchOff func(...*Agent)) {
	all := d.web(1, 3)
	startProduction(d, all)
	d.runJob(all[0])
	for _, a := range all {
		d.set(a, "last-words-"+a.Name, "yes")
	}
	switchOff(all...)

	earliest := all[2]
	d.boot(earliest)
	d.repeat(earliest, waitUntilReady)
	value := d.run(earliest, "selkie map get m database")
	if strings.TrimSpace(value) != "production" {
		d.must(fmt.Errorf("%s answers %q while it is alone", earliest.Name, value))
	}
	d.set(earliest, "database", "rebooted")
	d.boot(all[1], all[0])
	d.wantOneCluster(all...)
	d.awaitVoters(all...)
	d.runJob(all[1])
}
