package sim

import (
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/long"
)

// With this seed, the only survivor that asks one of the dead members has heard it shortly before
// the outage. Rule 12.7.
func TestLostZoneIsFoundOverConnections(t *testing.T) {
	long.Only(t)
	const seed, size, limit = 449, 100, 45 * time.Second
	outage := script{
		name:    "zone-outage-over-connections",
		profile: fewConnections.profile,
		steps: func(w *scenarioWorld) {
			w.useConnections(fastHandshake)
			w.form(size)
			w.Run(30 * time.Second)
			took := w.loseZone(nodeRange(size/2, size))
			w.check("L23", took <= limit, "the survivors know of the dead after %v", took)
		},
	}

	result := outage.run(seed, nil)

	for _, violation := range result.Violations {
		t.Error(violation)
	}
	if result.Invalid != "" {
		t.Error(result.Invalid)
	}
}

// Few survivors have reached each of the dead, so the others have to confirm the suspicions by
// introductions. Without them, most runs take more than 30 s. Rule 12.3.
func TestLostZoneHasNoStragglersOverConnections(t *testing.T) {
	long.Only(t)
	const size, survivors, limit = 100, 40, 28 * time.Second
	outage := script{
		name:    "stragglers-over-connections",
		profile: fewConnections.profile,
		steps: func(w *scenarioWorld) {
			w.useConnections(fastHandshake)
			w.form(size)
			w.Run(30 * time.Second)
			zone := nodeRange(survivors, size)
			w.Partition(zone, w.others(zone))
			w.each(zone, (*Node).Crash)
			w.mustDeclareDown("L23", w.others(zone), zone, limit)
		},
	}

	for seed := range uint64(4) {
		for _, violation := range outage.run(seed, nil).Violations {
			t.Errorf("seed %d: %v", seed, violation)
		}
	}
}
