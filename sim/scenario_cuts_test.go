package sim

import (
	"fmt"
	"testing"
	"time"
)

// BenchmarkFirstSecondsOfACut counts the cuts that cause a verdict while members look for a bridge.
// Each iteration has another seed.
func BenchmarkFirstSecondsOfACut(b *testing.B) {
	for _, size := range []int{safeFromTheStart, 24} {
		for _, shape := range cutShapes {
			b.Run(fmt.Sprint(size, "/", shape.name), func(b *testing.B) {
				harmful := 0
				for seed := 0; b.Loop(); seed++ {
					w := &scenarioWorld{World: New(uint64(seed), LAN)}
					w.Watch = false
					w.form(size)
					w.Run(time.Duration(2*size) * time.Second)
					heard := w.countNotifications(nil, nil)
					w.cutLinks(shape, seed)
					w.Run(searchTime)
					harmful += min(heard.downs, 1)
				}
				b.ReportMetric(float64(harmful), "cuts-with-a-verdict")
			})
		}
	}
}

// With these seeds, the scenario meets the limits of L24.
func TestPartialCutsWithRareDraws(t *testing.T) {
	for name, seed := range map[string]uint64{
		"two members take two rounds to reach each other":  1799301163,
		"gossip misses the bridge as a one-way cut begins": 1799301408,
	} {
		if r := partialCuts.run(seed, nil); len(r.Violations) > 0 {
			t.Errorf("%s: %v", name, r.Violations)
		}
	}
}
