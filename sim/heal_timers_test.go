package sim

import (
	"testing"
	"time"
)

func TestHealedNodeNoticesNoPauseLongAfterAFault(t *testing.T) {
	for _, fault := range []Fault{
		{Kind: FaultClockRate, Amount: -100_000},
		{Kind: FaultClockStep, Amount: int64(5 * time.Second)},
		{Kind: FaultLag, Amount: int64(2 * time.Second)},
	} {
		t.Run(string(fault.Kind), func(t *testing.T) {
			r := settledRun(t, 3)
			w := r.World
			fault.Nodes = Nodes(1)
			if fault.Kind != FaultClockStep {
				fault.For = time.Hour
			}
			r.begin(fault)
			if fault.For > 0 {
				w.Run(70 * time.Second) // Every task sets its timer meanwhile.
			}

			r.heal(nil)
			w.healTimers(nil)
			w.Run(time.Millisecond) // The events that are overdue come now.
			before := w.Node(1).core.Stats()
			w.Run(2 * time.Minute)

			after := w.Node(1).core.Stats()
			if after.Pauses != before.Pauses {
				t.Errorf("the healed node noticed %d more pauses", after.Pauses-before.Pauses)
			}
			if probes := after.Probes - before.Probes; probes < 60 {
				t.Errorf("the healed node sent only %d probes in two minutes", probes)
			}
		})
	}
}
