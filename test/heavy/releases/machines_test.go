package releases

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/netns"
)

// This file has the machines of a day, with their settings, their power and their disks.

const machinesOfADay = 6

// newDay returns a day whose machines web-1 to web-6 have a key and empty settings, and are off.
func newDay(t *testing.T, v *Version, result *outcome) *day {
	d := &day{
		t:       t,
		version: v,
		network: netns.New(t, machinesOfADay),
		cluster: NewCluster(t),
		outcome: result,
		isOn:    make(map[*Agent]bool),
		written: make(entries),
	}
	for i, port := range d.network.Ports {
		a := d.cluster.addStopped(v, "--config", "agent.toml")
		a.Name = fmt.Sprint("web-", i+1)
		a.Addr = netns.Host(i).String() + ":7946"
		a.inNetwork = port.Do
		a.env = homeIn(a.Dir)
	}
	d.configure(d.cluster.Agents, nil, nil)
	d.setPower(false, d.cluster.Agents...)
	return d
}

// homeIn returns the variables that keep agents and commands out of the user's own home, and out
// of the directory of an installed package.
func homeIn(dir string) []string {
	return []string{
		"HOME=" + dir, "XDG_STATE_HOME=" + filepath.Join(dir, "state"),
		"STATE_DIRECTORY=" + filepath.Join(dir, "packaged", "selkie"),
	}
}

// web returns the machines from web-first to web-last.
func (d *day) web(first, last int) []*Agent { return d.cluster.Agents[first-1 : last : last] }

// onLaptop returns an agent like those of the quick start: it has no key and no data directory, and
// is on the loopback interface of web-1, whose home it uses.
func (d *day) onLaptop(port int, flags ...string) *Agent {
	laptop := d.cluster.Agents[0]
	return &Agent{
		Name:      fmt.Sprint("agent-", port),
		Addr:      fmt.Sprint("127.0.0.1:", port),
		Dir:       laptop.Dir,
		t:         d.t,
		flags:     flags,
		env:       laptop.env,
		isKeyless: true,
		stateHome: filepath.Join(laptop.Dir, "state"),
		inNetwork: laptop.inNetwork,
	}
}

// configure writes the settings join and voters of the production guide on some machines.
func (d *day) configure(machines, seeds, voters []*Agent) {
	var addresses, voterNames []string
	for _, a := range seeds {
		addresses = append(addresses, strconv.Quote(strings.TrimSuffix(a.Addr, ":7946")))
	}
	for _, a := range voters {
		voterNames = append(voterNames, strconv.Quote(a.Name))
	}
	settings := fmt.Sprintf("join = [%s]\n", strings.Join(addresses, ", "))
	settings += fmt.Sprintf("voters = [%s]\n", strings.Join(voterNames, ", "))
	for _, a := range machines {
		assert.Must(d.t, os.WriteFile(filepath.Join(a.Dir, "agent.toml"), []byte(settings), 0o600))
	}
}

// setPower connects some machines to the network, or makes them silent.
func (d *day) setPower(isOn bool, machines ...*Agent) {
	for _, a := range machines {
		d.isOn[a] = isOn
	}
	var rules []string
	for i, a := range d.cluster.Agents {
		if !d.isOn[a] {
			rules = append(rules, fmt.Sprintf("ip saddr %v drop", netns.Host(i)))
			rules = append(rules, fmt.Sprintf("ip daddr %v drop", netns.Host(i)))
		}
	}
	d.network.Lose(d.t, rules...)
}

// boot switches some machines on, and starts their agents.
func (d *day) boot(machines ...*Agent) {
	d.t.Helper()
	d.setPower(true, machines...)
	d.start(machines...)
}

func (d *day) start(agents ...*Agent) {
	d.t.Helper()
	for _, a := range agents {
		a.Start(d.version)
	}
}

// stop stops some agents at the same time. Each must exit with 0.
func (d *day) stop(agents ...*Agent) {
	d.t.Helper()
	d.end(syscall.SIGTERM, agents...)
}

// restart does what "systemctl restart" does under the supplied unit, and waits for the agent.
func (d *day) restart(a *Agent) {
	d.t.Helper()
	d.end(syscall.SIGUSR2, a)
	d.start(a)
	d.repeat(a, waitUntilReady)
}

// restartWithoutVote restarts an agent without the directory of its group of voters.
func (d *day) restartWithoutVote(a *Agent) {
	d.t.Helper()
	d.stop(a)
	assert.Must(d.t, os.RemoveAll(filepath.Join(dataDir(a), "leader")))
	d.start(a)
	d.repeat(a, waitUntilReady)
}

func (d *day) end(signal syscall.Signal, agents ...*Agent) {
	d.t.Helper()
	for _, a := range agents {
		a.process.Signal(signal)
	}
	for _, a := range agents {
		state := a.process.Wait()
		a.events.reading.Wait()
		if !state.Success() {
			d.must(fmt.Errorf("%s has stopped with %v", a.Name, state))
		}
	}
}

// shutDown stops the agents of some machines, and switches the machines off.
func (d *day) shutDown(machines ...*Agent) {
	d.t.Helper()
	d.stop(machines...)
	d.setPower(false, machines...)
}

// cutPower silences some machines at once, and kills their agents.
func (d *day) cutPower(machines ...*Agent) {
	d.setPower(false, machines...)
	for _, a := range machines {
		a.Kill()
	}
}

// cloneDisk gives a machine a copy of the data directory of another one.
func (d *day) cloneDisk(from, to *Agent) {
	_, err := run(from.Dir, "cp", "-a", dataDir(from), dataDir(to))
	assert.Must(d.t, err)
}

func dataDir(a *Agent) string { return filepath.Join(a.Dir, "data") }
