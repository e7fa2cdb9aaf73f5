package main

import (
	"slices"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/mutate"
	"github.com/selkie-go/selkie/sim"
)

// The scenarios are checks too: the scenario of an outage finds a bug that brings
// the outage back.
func TestScenariosFindBugs(t *testing.T) {
	if !mutate.Buggy {
		t.Skip("built without bugs: see mutants in .ci/sim")
	}
	scenarios := make(map[string]sim.Scenario)
	for _, s := range sim.Scenarios() {
		scenarios[s.Name] = s
	}
	found := map[string]string{
		"down-by-one-accuser": "isolated-observer",
		"believe-down":        "isolated-observer",
		"abandon-the-lost":    "long-partition",
		"renew-below-newest":  "old-cluster",
		"apply-up-to-damage":  "poison-record",
		"rename-as-up":        "rolling-restart",
		"hide-rename":         "rolling-restart",
		"old-life-replaces":   "mass-restart",
		"overfill-packet":     "sync-storm",
		"skip-gossip":         "sync-storm",
		"take-in-strangers":   "unnamed-clusters",
	}
	for _, b := range mutate.Bugs() {
		name, ok := found[b.Name]
		if !ok {
			continue
		}
		delete(found, b.Name)
		t.Run(b.Name, func(t *testing.T) {
			mutate.Plant(b.Number)
			defer mutate.Plant(0)
			r := scenarios[name].Run(1, nil)
			if !slices.ContainsFunc(r.Violations, func(v sim.Violation) bool { return slices.Contains(b.Breaks, v.Invariant) }) {
				t.Errorf("%s breaks none of %v; violations: %v", name, b.Breaks, r.Violations)
			}
		})
	}
	if len(found) > 0 {
		t.Errorf("there are no such bugs: %v", found)
	}
}
