package experiment

import (
	"testing"

	"github.com/selkie-go/selkie/sim"
)

// Sealing costs an idle member 50 bytes for each packet, and hardly ever more.
func TestSealingCostsWhatItSays(t *testing.T) {
	sent := map[sim.Wire]float64{}
	for _, wire := range []sim.Wire{sim.WirePlain, sim.WireSealed} {
		d := bandwidthSetup{nodes: 64, wire: wire}
		sent[wire] = mean(d.observe(1)[d.name("sent")])
	}
	if more := sent[sim.WireSealed] - sent[sim.WirePlain]; more < 0.095 || more > 0.13 || sent[sim.WireSealed] > 0.22 {
		t.Errorf("a member sends %.0f bytes a second, %.0f more than unsealed", 1000*sent[sim.WireSealed], 1000*more)
	}
}

// A cluster that sends too much fails the experiment.
func TestTalkativeSealedClusterIsFound(t *testing.T) {
	o := Observations{}
	for _, d := range bandwidthSetups {
		if d.wire == sim.WireSealed {
			o.add(d.name("sent"), 0.23)
		}
	}
	if wrong(t, bandwidth.judged(o)) != 1 {
		t.Error("nobody minds")
	}
}
