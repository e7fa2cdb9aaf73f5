package sim

import (
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/long"
)

// falseDowns runs a cluster under a condition. It returns the number of false downs per
// node and hour.
func falseDowns(seed uint64, nodes int, d time.Duration, link Link, slow time.Duration) float64 {
	w := New(seed, LAN.watched())
	w.Watch = false // only the rate matters here
	w.Grow(nodes)
	w.Run(time.Minute)
	before := w.Report().FalseDowns
	w.Impair("condition", nil, nil, link)
	w.nodes[nodes-1].Cost = slow
	w.Run(d)
	return float64(w.Report().FalseDowns-before) / (float64(nodes) * d.Hours())
}

// L11 limits the rate of false downs.
func TestFalseDownsAreRareUnderLoss(t *testing.T) {
	long.Only(t)
	for _, condition := range []struct {
		name string
		link Link
		slow time.Duration // time that one of the nodes takes for each input
		most float64       // per node and hour
	}{
		{name: "loss 1 %", link: Link{Loss: 0.01}, most: 0.5},
		{name: "loss 5 %", link: Link{Loss: 0.05}, most: 0.5},
		{name: "loss 20 %", link: Link{Loss: 0.2}, most: 1},
		{name: "loss 30 %", link: Link{Loss: 0.3}, most: 3},
		{name: "bursts", link: Link{Burst: Burst{Begin: 0.01, End: 0.1, Loss: 0.8}}, most: 1},
		// This node handles five inputs per second and gets more. It falls behind by a
		// minute, is declared down repeatedly, and suspects one or two others.
		{name: "slow observer", slow: 200 * time.Millisecond, most: 120},
	} {
		sum := 0.0
		for seed := range uint64(2) {
			sum += falseDowns(seed, 16, 5*time.Minute, condition.link, condition.slow)
		}
		if rate := sum / 2; rate > condition.most {
			t.Errorf("%s: %.2f wrong downs per node and hour", condition.name, rate)
		}
	}
}

// A path with heavy loss causes false downs, so they are counted.
func TestFalseDownsAreCounted(t *testing.T) {
	if falseDowns(1, 8, 10*time.Minute, Link{Loss: 0.9}, 0) == 0 {
		t.Error("none was counted")
	}
}
