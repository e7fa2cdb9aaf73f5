package sim

import (
	"flag"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/swim"
)

var scenarioSize = flag.Int("scenario-size", 1, "how many times as large as usual the scenarios are")

// All scenarios pass. The flag -scenario-size makes them larger.
func TestScenarios(t *testing.T) {
	long.Only(t)
	for _, s := range scripts() {
		t.Run(s.name, func(t *testing.T) {
			s.size = *scenarioSize
			r := s.run(1, nil)
			for _, v := range r.Violations {
				t.Error(v)
			}
			if r.Invalid != "" {
				t.Error(r.Invalid)
			}
		})
	}
}

// Each scenario fails under a condition that the protocol cannot handle. So its checks
// are effective.
func TestScenariosCanFail(t *testing.T) {
	long.Only(t)
	for _, c := range []struct {
		scenario  script
		condition string
		invariant string
		profile   func(*swim.Config)
		spoil     func(*scenarioWorld)
	}{
		{scenario: addressReuse, condition: "the clusters have the same name", invariant: "S23",
			spoil: func(w *scenarioWorld) { w.After(time.Minute, func() { w.each(nil, func(n *Node) { n.Cluster = 0 }) }) }},
		{scenario: bitflip, condition: "there is no checksum", invariant: "S23",
			spoil: func(w *scenarioWorld) { w.Unchecked = true }},
		{scenario: deadTalk, condition: "owners gossip for each packet", invariant: "S14",
			profile: func(c *swim.Config) { c.Notify.Received = true },
			spoil: func(w *scenarioWorld) {
				w.Halt = func(Violation) bool { return true }
				w.After(2*time.Minute, func() { w.each(nil, answerAll) })
			}},
		{scenario: fewConnections, condition: "members talk to all others", invariant: "L20",
			profile: func(c *swim.Config) { c.HoldStreams = false },
			spoil:   func(w *scenarioWorld) { w.Halt = func(Violation) bool { return true } }},
		{scenario: longPartition, condition: "lost members are not contacted", invariant: "L7", spoil: stopContacting},
		{scenario: massRestart, condition: "lost members are not contacted", invariant: "L6", spoil: stopContacting},
		{scenario: mixedFleet, condition: "lost members are not contacted", invariant: "L7",
			profile: func(c *swim.Config) { c.AnnounceDown.Every = swim.Off }},
		{scenario: nonTransitive, condition: "there are no relays", invariant: "L12",
			profile: func(c *swim.Config) { c.IndirectProbes, c.Transmissions = swim.Off, swim.Scale{Factor: 1} }},
		{scenario: oldCluster, condition: "a member is away for a year", invariant: "L2",
			spoil: func(w *scenarioWorld) {
				const year = 365 * 24 * time.Hour
				w.After(10*year, func() { w.Node(3).Crash() })
				w.After(11*year, func() { w.Node(3).Start(Boot{}) })
			}},
		{scenario: partialCuts, condition: "members follow the papers", invariant: "L24",
			profile: func(c *swim.Config) { c.LongestPause = swim.Off },
			spoil:   func(w *scenarioWorld) { w.Halt = func(Violation) bool { return true } }},
		{scenario: poisonRecord, condition: "a member crashes", invariant: "L2",
			spoil: func(w *scenarioWorld) { w.After(time.Minute, func() { w.Node(8).Crash() }) }},
		{scenario: rollingRestart, condition: "a restart takes longer than the suspicion timeout", invariant: "L2",
			spoil: func(w *scenarioWorld) {
				w.After(30*time.Second, func() { w.Node(39).Crash() })
				w.After(time.Minute, func() { w.Node(39).Start(Boot{}) })
			}},
		{scenario: scaleCliff, condition: "the member limit is too low", invariant: "L5",
			profile: func(c *swim.Config) { c.MaxMembers = 100 }},
		{scenario: scaleCliff, condition: "owners gossip for each member", invariant: "L8",
			spoil: func(w *scenarioWorld) { w.After(time.Second, func() { gossipALot(w) }) }},
		{scenario: syncStorm, condition: "a round trip takes longer than the timeout", invariant: "L3",
			spoil: func(w *scenarioWorld) {
				w.After(30*time.Second, func() {
					w.Impair("far", nil, nil, Link{Latency: Latency{Constant, 300 * time.Millisecond, 0}, Loss: 0.9})
				})
			}},
		{scenario: tombstones, condition: "more tombstones are allowed", invariant: "L16",
			profile: func(c *swim.Config) { c.MaxTombstones = 5000 },
			spoil:   func(w *scenarioWorld) { w.Halt = func(Violation) bool { return true } }},
		{scenario: zoneOutage, condition: "members follow the papers", invariant: "L23",
			profile: func(c *swim.Config) { c.LongestPause = swim.Off },
			spoil:   func(w *scenarioWorld) { w.Halt = func(Violation) bool { return true } }},
		{scenario: unnamedClusters, condition: "an owner announces a node to the other cluster", invariant: "S32",
			spoil: func(w *scenarioWorld) {
				w.After(2*time.Minute, func() {
					w.Node(3).Do(func(c *Core, rt swim.Runtime[ID]) error { return c.Announce(ID{Node: 8}, rt) })
				})
			}},
	} {
		t.Run(c.scenario.name+"/"+strings.ReplaceAll(c.condition, " ", "-"), func(t *testing.T) {
			s := c.scenario
			if c.profile != nil {
				s.profile = s.profile.with(c.profile)
			}
			s.sabotage = c.spoil
			r := s.run(1, nil)
			if !slices.ContainsFunc(r.Violations, func(v Violation) bool { return v.Invariant == c.invariant }) {
				t.Errorf("although %s, %s held; violations: %v", c.condition, c.invariant, r.Violations)
			}
		})
	}
}

// stopContacting switches off all contact with lost members and seeds, once the cluster
// has formed.
func stopContacting(w *scenarioWorld) {
	w.After(20*time.Second, func() {
		w.profile.Config.AnnounceDown.Every = swim.Off
		w.each(nil, func(n *Node) {
			n.Seeds = Set{}
			n.Do(func(c *Core, rt swim.Runtime[ID]) error { return c.Configure(w.profile.Config, rt) })
		})
	})
}

// answerAll makes the owner of a node gossip after each packet that it receives.
func answerAll(n *Node) {
	n.OnNotify = func(note swim.Notification[ID]) {
		if note.Kind == swim.NotifyReceived {
			n.world.After(100*time.Millisecond, func() { n.Do((*Core).Gossip) })
		}
	}
}

// gossipALot makes each owner gossip every second, once for each thirty members.
func gossipALot(w *scenarioWorld) {
	w.each(nil, func(n *Node) {
		for range n.core.NumActive() / 30 {
			n.Do((*Core).Gossip)
		}
	})
	w.After(time.Second, func() { gossipALot(w) })
}

// The hash of a scenario depends only on its seed.
func TestScenariosAreDeterministic(t *testing.T) {
	long.Only(t)
	for _, s := range []script{massRestart, isolatedObserver} {
		if a, b := s.run(3, nil), s.run(3, nil); a.Hash != b.Hash {
			t.Errorf("%s: %x, then %x", s.name, a.Hash, b.Hash)
		}
		if a, b := s.run(3, nil), s.run(4, nil); a.Hash == b.Hash {
			t.Errorf("%s: two seeds, one hash", s.name)
		}
	}
}

// Names can be typed, and texts are sentences.
func TestScenariosCanBeListed(t *testing.T) {
	all := Scenarios()
	if !slices.IsSortedFunc(all, func(a, b Scenario) int { return strings.Compare(a.Name, b.Name) }) {
		t.Error("they are not in the order of their names")
	}
	for _, s := range all {
		if s.Name != strings.ToLower(s.Name) || strings.Contains(s.Name, " ") || !strings.HasSuffix(s.Text, ".") {
			t.Errorf("%q: %q", s.Name, s.Text)
		}
	}
}
