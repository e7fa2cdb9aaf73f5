package swim

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

var servers = []string{"a", "b", "c", "d", "e", "f"}

// afterWorkers returns six servers that have announced themselves to each of 20 workers. The
// workers have left again.
func afterWorkers(t *testing.T) *cluster {
	c := newCluster(t, LAN(len(servers)), servers...)
	c.form()
	c.run(30 * time.Second)
	for i := range 20 {
		worker := fmt.Sprint("w", i)
		c.start(worker, 1)
		for _, server := range servers {
			announce := func(core *Core[who, string], rt Runtime[who]) error { return core.Announce(who{worker, 0}, rt) }
			equal(t, "the error of Announce", c.do(server, announce), nil)
		}
		c.run(10 * time.Second)
		equal(t, "the error of Leave", c.do(worker, (*Core[who, string]).Leave), nil)
		c.run(2 * time.Second)
		c.crash(worker)
	}
	return c
}

func splitServers(from, to string) bool { return (from <= "c") != (to <= "c") }

// Rule 6.9: each server contacts the other side at least once in the interval of AnnounceDown.
func TestDepartedAddressesDoNotDelayHealing(t *testing.T) {
	for _, lasts := range []time.Duration{5 * time.Minute, 10 * time.Minute, 15 * time.Minute} {
		c := afterWorkers(t)
		c.lost = splitServers
		c.run(lasts)
		c.lost = nil
		c.run(c.cfg.AnnounceDown.Every + 10*time.Second)
		isSplit := slices.ContainsFunc(servers, func(name string) bool { return c.core(name).NumActive() != len(servers)-1 })
		if isSplit {
			t.Errorf("a partition of %v has not healed: %s", lasts, c.view("a"))
		}
	}
}

// Rule 6.9: a round has one turn for each lost member and each departed address, and no more.
func TestLostMembersDoNotTakeTheTurnsOfDepartedAddresses(t *testing.T) {
	c := afterWorkers(t)
	c.lost = splitServers
	c.run(5 * time.Minute)
	called := make(map[string]bool)
	c.lost = func(from, to string) bool {
		if from == "a" && !slices.Contains(servers, to) {
			called[to] = true
		}
		return splitServers(from, to)
	}
	task := c.cfg.AnnounceDown
	c.run(time.Duration((3+20)/task.Num+1) * task.Every)
	equal(t, "the departed addresses that were called in one round", len(called), 20)
}
