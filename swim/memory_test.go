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
