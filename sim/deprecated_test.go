package sim

import (
	"maps"
	"slices"
	"testing"
	"time"
)

func TestPlanRunsTheSameWithEarlierNames(t *testing.T) {
	plan := func(kind FaultKind) Plan {
		return Plan{Seed: 1, Nodes: 3, Form: 5 * time.Second, For: 10 * time.Second,
			Faults: []Fault{{Name: "f", Kind: kind, For: time.Second, Nodes: Set{1}}}}
	}
	today := plan(FaultDuplicate)
	today.Healed = Set{0, 1}
	want := today.Run(nil)
	for _, kind := range []FaultKind{FaultTwin, "twin"} {
		old := plan(kind)
		old.Core = Set{0, 1}
		got := (*Rehearsal).Run(old.Begin(nil))
		if got.Hash != want.Hash || old.String() != today.String() || old.Faults[0].Kind != kind {
			t.Errorf("%v differs from %v", old, today)
		}
		reached := func(m MarkInfo) bool { return got.Marks[m.Name] > 0 }
		if !maps.Equal(got.Marks, want.Coverage) || !slices.ContainsFunc(Marks(), reached) {
			t.Errorf("marks %v, want %v", got.Marks, want.Coverage)
		}
	}
}

func TestChangesSayLoneAndMeddleGetsTheCore(t *testing.T) {
	var became, ended bool
	run := Plan{Seed: 1, Nodes: 2, Form: 5 * time.Second, For: 3 * time.Minute,
		Faults: []Fault{{Name: "f", Kind: FaultPartition, For: time.Minute, Groups: []Set{{0}, {1}}}},
	}.Begin(func(e Event) {
		became = became || e.Change.LoneNow && !e.Change.LoneBefore
		ended = ended || e.Change.LoneBefore && !e.Change.LoneNow
	})
	run.Run()
	var verdicts uint64
	run.World.Node(0).Meddle(func(c *Core) { verdicts = c.Stats().UnconfirmedVerdicts })
	if !became || !ended || verdicts == 0 {
		t.Errorf("became lone: %t, ended: %t, %d verdicts", became, ended, verdicts)
	}
}
