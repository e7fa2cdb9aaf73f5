package swim

import "testing"

func TestQuietCoreReleasesMemory(t *testing.T) {
	c := newTestCore(t, calm(), "a", "b").Core
	c.gossip.updates = backlog{}
	c.in.Updates = make([]Update[who], 200)
	c.join.requests.add("old", c.now)
	c.join.requests.request("silent", c.now)
	c.sync.digest.changed = c.now
	if c.releaseMemory(); c.in.Updates == nil {
		t.Error("it was released right after a change")
	}
	c.now = c.now.Add((quietPeriods + 1) * c.cfg.Period)
	c.join.requests.add("recent", c.now)
	c.releaseMemory()
	if log := &c.join.requests; c.in.Updates != nil || len(log.entries) != 2 || !log.recent("recent", c.now, 1) || !log.answer("silent") {
		t.Errorf("%d updates and %v are left", cap(c.in.Updates), log.entries)
	}
}
