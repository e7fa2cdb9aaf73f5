package swim

import (
	"fmt"
	"testing"
)

func TestQuietCoreReleasesMemory(t *testing.T) {
	c := newTestCore(t, calm(), "a", "b").Core
	c.queue.updates = backlog{}
	c.in.Updates = make([]Update[who], 200)
	c.contacts.requests.add("old", c.now)
	c.contacts.requests.request("silent", c.now)
	c.members.digest.changed = c.now
	if c.releaseMemory(); c.in.Updates == nil {
		t.Error("it was released right after a change")
	}
	c.now = c.now.Add((quietPeriods + 1) * c.cfg.Period)
	c.contacts.requests.add("recent", c.now)
	c.releaseMemory()
	if log := &c.contacts.requests; c.in.Updates != nil || len(log.entries) != 2 || !log.recent("recent", c.now, 1) || !log.answer("silent") {
		t.Errorf("%d updates and %v are left", cap(c.in.Updates), log.entries)
	}
}

func TestQuietCoreForgetsItsAddressLogs(t *testing.T) {
	c := newTestCore(t, calm(), "a", "b")
	logs := []*addressLog[string]{&c.join.pagesSent, &c.notices.sent, &c.sync.recordsSent}
	for _, log := range logs {
		log.add("b", c.now)
	}
	for range 3 * quietPeriods {
		c.nextEvent(TimerProbe, 0)
		c.answer()
	}
	for i, log := range logs {
		c.wantThat(fmt.Sprint("log ", i, " is empty"), len(log.entries) == 0)
	}
}

func TestBusyCoreKeepsItsMemory(t *testing.T) {
	for name, busy := range map[string]func(c *testCore){
		"quiet":             func(*testCore) {},
		"between two looks": func(c *testCore) { c.stats.Probes++ },
		"an update waits":   func(c *testCore) { c.queue.push(0, prioAlive) },
		"gossiped lately":   func(c *testCore) { c.timers.tasks[TimerGossip].due++ },
	} {
		c := newTestCore(t, calm(), "a", "b")
		c.sender.out.Updates = make([]Update[who], 200)
		c.timers.tasks[TimerGossip].due = c.now
		c.Core.now = c.now.Add(quietPeriods * c.cfg.Period)
		busy(c)
		c.releaseMemory()
		equal(t, name, c.sender.out.Updates == nil, name == "quiet")
	}
}

func TestBusyCoreForgetsOldAddresses(t *testing.T) {
	cfg := calm()
	cfg.ForgetAfter = 2 * expiryPeriods * cfg.WithDefaults().Period
	c := newTestCore(t, cfg, "a", "b")
	c.contacts.list = append(c.contacts.list, contact[who]{id: who{"seed", 0}, seed: true})
	requests := &c.contacts.requests
	for _, at := range []string{"b", "seed", "gone"} {
		requests.request(at, c.now)
	}
	logs := []*addressLog[string]{&c.join.pagesSent, &c.notices.sent, &c.sync.recordsSent}
	for _, log := range logs {
		log.add("gone", c.now)
	}
	remembering := func(periods int) (count int) {
		for range periods {
			c.members.digest.changed = c.now // so the core is never quiet
			c.nextEvent(TimerProbe, 0)
			c.answer()
		}
		for _, log := range append(logs, requests) {
			if _, ok := log.entries["gone"]; ok {
				count++
			}
		}
		return count
	}
	equal(t, "logs with the address before ForgetAfter", remembering(2*expiryPeriods-1), 4)
	equal(t, "logs with the address afterwards", remembering(expiryPeriods+2), 0)
	equal(t, "open requests to a member and a seed", [...]bool{requests.answer("b"), requests.answer("seed")}, [...]bool{true, true})
}

func TestBusyCoreForgetsFinishedIntroductions(t *testing.T) {
	c := newTestCore(t, calm(), "a", "b")
	logs := []*addressLog[string]{&c.join.pagesSent, &c.contacts.requests, &c.sync.recordsSent}
	for _, log := range logs {
		for i := range 100 {
			log.add(fmt.Sprint(i), c.now)
		}
	}
	c.contacts.requests.request("silent", c.now)
	c.join.pagesSent.set("reader", logEntry{at: c.now, page: firstPage})
	for range 3 * trimPeriods {
		c.members.digest.changed = c.now // so the core is never quiet
		c.nextEvent(TimerProbe, 0)
		c.answer()
	}
	for i, log := range logs {
		c.wantThat(fmt.Sprint("log ", i, " is small"), len(log.entries) <= smallAddressLog)
	}
	equal(t, "open request", c.contacts.requests.answer("silent"), true)
	equal(t, "page of the reader", c.join.pagesSent.entries["reader"].page, firstPage)
}
