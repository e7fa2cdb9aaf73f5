package releases

import (
	"slices"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// withEachPeer runs a test with each release that can be in one cluster with the working tree.
func withEachPeer(t *testing.T, test func(t *testing.T, release *Version)) {
	t.Parallel()
	for _, release := range Releases {
		t.Run(release.Name, func(t *testing.T) {
			t.Parallel()
			Current.prepare(t) // not while agents are running
			test(t, release)
		})
	}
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

func TestRollingUpgradeLosesNothing(t *testing.T) {
	withEachPeer(t, func(t *testing.T, release *Version) {
		c := startCluster(t, slices.Repeat([]*Version{release}, 5)...)
		load := startLoad(t, c.Agents)
		load.awaitPairs()
		for _, a := range c.Agents {
			load.use(without(c.Agents, a))
			load.settle(c.Agents)
			assert.Must(t, noProblem(a))
			a.Stop()
			c.AwaitState(a, "left")
			load.awaitPairs() // it has to catch up on these writes
			a.Start(Current)
			c.AwaitAlive()
			load.use(c.Agents)
			load.awaitPairs()
		}
		load.stop()
		load.settle(c.Agents)
		for _, a := range c.Agents {
			assert.Must(t, noProblem(a))
			checkEvents(t, a)
		}
		t.Logf("%d steps of load", len(load.taken()))
	})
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
	withEachPeer(t, func(t *testing.T, release *Version) {
		c := startCluster(t, release, release)
		load := startLoad(t, c.Agents)
		load.awaitPairs()
		load.stop()
		load.settle(c.Agents)
		c.Agents[1].Stop()
		c.Agents[0].Replace(Current)
		assert.Must(t, hasAll(c.Agents[0], load.taken()))
	})
}

func TestMixedClusterNoticesLeavesAndKills(t *testing.T) {
	withEachPeer(t, func(t *testing.T, release *Version) {
		c := startCluster(t, Current, release, Current, release)
		for i, v := range []*Version{Current, release} {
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
	})
}

func TestMissingReleaseIsExplained(t *testing.T) {
	if _, err := extract("v0.0.0-missing"); err == nil || !strings.Contains(err.Error(), "lacks release v0.0.0-missing") {
		t.Errorf("got %v, want an error that names the release", err)
	}
}
