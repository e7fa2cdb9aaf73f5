package experiment

import (
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/swim"
)

func TestDetectionTakesAsLongAsAPauseIsTolerated(t *testing.T) {
	for _, v := range []struct {
		failureRun
		least, most float64
	}{
		{failureRun{how: processGone, pause: 5 * time.Second}, 0.75, 0.9},
		{failureRun{how: machineGone, pause: 5 * time.Second}, 5, 8},
		{failureRun{how: machineGone, pause: 2 * time.Second}, 2, 5},
		{failureRun{how: processGone, pause: swim.Off}, 6, 20},
	} {
		v.nodes, v.at, v.times = 16, 1, 4
		o := twice(t, v.observe)
		if took := o[v.name()]; len(took) != 4 || quantile(took, 0) < v.least || quantile(took, 1) > v.most || len(o["wrong downs"]) > 0 {
			t.Errorf("%s: %.2f s, from %v to %v expected; %d wrong", v.name(), took, v.least, v.most, len(o["wrong downs"]))
		}
	}
}

// An outage beyond LongestPause causes a down.
func TestOutagesAreNoticed(t *testing.T) {
	long.Only(t)
	g := absence{lasts: 8 * time.Second, at: 2}
	if downs := sum(g.observe()[g.name()]); downs < agents {
		t.Errorf("%v downs", downs)
	}
}

func TestSlowDetectionIsFound(t *testing.T) {
	var out Outcome
	v := failureRuns()[0]
	o := Observations{v.name(): {0.8, 0.9}, v.name() + " ends": {1, 1}}
	if concludeDetection(o, &out); len(out.failed()) > 0 {
		t.Errorf("out of range: %v", out.failed())
	}
	o = Observations{v.name(): {4}, v.name() + " ends": {1, 1}, "wrong downs": {1}}
	out = Outcome{}
	if concludeDetection(o, &out); len(out.failed()) != 4 {
		t.Errorf("out of range: %v", out.failed())
	}
}
