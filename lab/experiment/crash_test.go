package experiment

import (
	"testing"

	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/swim"
)

func TestCrashesAreNoticedByAll(t *testing.T) {
	long.Only(t)
	o := twice(t, crashRun{variant{name: "default", config: holding(swim.LAN(agents))}, 0, 4}.observe)
	first, everywhere := o["default first"], o["default everywhere"]
	if len(first) != 4 || len(everywhere) != 4 {
		t.Fatalf("of 4 crashes the first noticed %d, all %d", len(first), len(everywhere))
	}
	for i := range first {
		// A stream breaks, and the grace passes.
		if first[i] < 0.75 || first[i] > 0.9 || everywhere[i] < first[i] {
			t.Errorf("crash %d: the first noticed after %.2f s, all after %.2f s", i, first[i], everywhere[i])
		}
	}
}

func TestCrashesThatAreNoticedLateAreFound(t *testing.T) {
	o := Observations{"default first": {0.7}, "default everywhere": {0.8}, "default crashes": {1}}
	var out Outcome
	if concludeCrash(o, &out); len(out.failed()) > 0 {
		t.Errorf("out of range: %v", out.failed())
	}
	o = Observations{"default first": {2.3}, "default everywhere": {2.4}, "default crashes": {1, 1}}
	out = Outcome{}
	if concludeCrash(o, &out); len(out.failed()) != 3 {
		t.Errorf("out of range: %v", out.failed())
	}
}
