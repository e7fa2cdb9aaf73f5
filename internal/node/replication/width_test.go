package replication

import (
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// Rule W13.
func TestOnlyLossOnALongPathAddsCalls(t *testing.T) {
	const far, near = 150 * time.Millisecond, time.Millisecond
	steady, varying := []float64{1}, []float64{1.1, 0.9, 1, 0.85, 1.15}
	for _, c := range []struct {
		name      string
		roundTrip time.Duration
		rate      float64
		isShared  bool      // The calls share the rate.
		factors   []float64 // These change the rate from call to call.
		mostCalls int
	}{
		{"loss", far, 80e3, false, varying, maxRepairCalls},
		{"a fast path", far, 1e6, false, varying, 1},
		{"a full link", far, 125e3, true, steady, 1},
		{"a full link with other traffic", far, 125e3, true, varying, 2},
		{"256 kbit/s", 2 * far, 28e3, true, varying, 1},
		{"a busy member on a LAN", near, 80e3, false, varying, 1},
	} {
		var w width
		var most int
		for i := range 100 {
			rate := c.rate * c.factors[i%len(c.factors)]
			if c.isShared {
				rate /= float64(w.calls())
			}
			if w.calls() == 1 {
				w.noteAlone(rate, c.roundTrip)
			} else {
				w.noteShared(rate, c.roundTrip)
			}
			most = max(most, w.calls())
		}
		assert.Equal(t, "the most calls with "+c.name, most, c.mostCalls)
	}
}
