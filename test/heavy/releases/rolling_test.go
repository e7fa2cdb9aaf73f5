package releases

import (
	"slices"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// beginMixedTest makes a test parallel and builds both versions, so that no build takes the CPU
// from its agents.
func beginMixedTest(t *testing.T) {
	t.Parallel()
	Latest.prepare(t)
	Current.prepare(t)
}

func startCluster(t *testing.T, versions ...*Version) *Cluster {
	t.Helper()
	c := NewCluster(t)
	for _, v := range versions {
		c.Add(v, "--on-query", "cat")
	}
	c.Join()
	return c
}

func TestRollingUpgradeAndRollbackLoseNothing(t *testing.T) {
	beginMixedTest(t)
	c := startCluster(t, slices.Repeat([]*Version{Latest}, 5)...)
	rollUnderLoad(t, c, Current, Latest)
}

// The members list each other as seeds, and each of them has restarted with its maps before the
// upgrade, as in a cluster that has run for a while.
func TestRollingUpgradeAndRollbackWithSeedsLoseNothing(t *testing.T) {
	t.Parallel()
	withEachKindOfDirectory(t, "three members", func(t *testing.T, s site) {
		agents := s.addMachines(3)
		for _, a := range agents {
			a.setSeeds(agents...)
			a.flags = append(a.flags, "--on-query", "cat")
			a.Start(Latest)
		}
		want := entries{}
		s.wantOneCluster(want)
		rollUnderLoad(t, s.Cluster, Latest, Current, Latest)
		s.wantOneCluster(want)
	})
}

// rollUnderLoad restarts the agents one at a time with each of the versions in turn, while the
// others are in use. In the end, each agent must have every write and every message for it.
func rollUnderLoad(t *testing.T, c *Cluster, versions ...*Version) {
	load := startLoad(t, c.Agents)
	load.awaitPairs()
	for _, v := range versions {
		for _, a := range c.Agents {
			load.use(without(c.Agents, a))
			load.settle(c.Agents)
			assert.Must(t, noProblem(a))
			a.Stop()
			c.AwaitState(a, "left")
			load.awaitPairs() // The agent has to catch up on these writes.
			a.Start(v)
			c.AwaitAlive()
			load.use(c.Agents)
			load.awaitPairs()
		}
	}
	load.stop()
	load.settle(c.Agents)
	for _, a := range c.Agents {
		assert.Must(t, noProblem(a))
		checkEvents(t, a)
	}
	t.Logf("%d steps of load", len(load.taken()))
}

// checkEvents fails the test if an agent ever saw a member down, or one of its processes got a
// broadcast twice.
func checkEvents(t *testing.T, a *Agent) {
	t.Helper()
	heard := make(map[string]bool)
	for _, e := range a.Events() {
		down := func(m Member) bool { return m.State == "down" }
		switch {
		case down(e.Member), slices.ContainsFunc(e.Members, down), e.Kind == "rejoined":
			t.Errorf("%s saw a member down: %s", a.Name, e.JSON)
		case e.Kind == "snapshot":
			clear(heard)
		case e.Kind == "broadcast":
			if heard[string(e.Payload)] {
				t.Errorf("%s got the broadcast %s twice", a.Name, e.Payload)
			}
			heard[string(e.Payload)] = true
		}
	}
}

// In a rolling upgrade, the other members would make up for entries that the data directory has
// lost.
func TestLastMemberKeepsItsEntriesThroughAnUpgrade(t *testing.T) {
	beginMixedTest(t)
	c := startCluster(t, Latest, Latest)
	load := startLoad(t, c.Agents)
	load.awaitPairs()
	load.stop()
	load.settle(c.Agents)
	c.Agents[1].Stop()
	c.Agents[0].Replace(Current)
	assert.Must(t, hasAll(c.Agents[0], load.taken()))
}

func TestMixedClusterNoticesLeavesAndKills(t *testing.T) {
	beginMixedTest(t)
	c := startCluster(t, Current, Latest, Current, Latest)
	for i, v := range []*Version{Current, Latest} {
		a := c.Agents[i]
		a.Stop()
		c.AwaitState(a, "left")
		a.Start(v)
		c.AwaitAlive()
		a.Kill()
		c.AwaitState(a, "down")
		a.Start(v)
		c.AwaitAlive()
	}
}

func TestMissingReleaseIsExplained(t *testing.T) {
	if _, err := extract("v0.0.0-missing"); err == nil || !strings.Contains(err.Error(), "lacks release v0.0.0-missing") {
		t.Errorf("got %v, want an error that names the release", err)
	}
}
