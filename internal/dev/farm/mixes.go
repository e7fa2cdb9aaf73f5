package farm

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"
)

// A Flow is a series of calls of one kind, which begin at random moments.
type Flow struct {
	Burst int     // This many calls begin at the start.
	Rate  float64 // This many calls follow in an average second.
	Call  Call
}

// play begins the calls of the flow until ctx ends, and waits for them. A call that fails before
// then fails the test.
func (flow Flow) play(ctx context.Context, t *testing.T, random *rand.Rand) {
	var calls sync.WaitGroup
	for i := 0; ctx.Err() == nil; i++ {
		key := fmt.Sprint(random.Uint64())
		calls.Go(func() {
			if err := flow.Call(ctx, key); err != nil && ctx.Err() == nil {
				t.Error(err)
			}
		})
		if i >= flow.Burst {
			time.Sleep(time.Duration(random.ExpFloat64() / flow.Rate * float64(time.Second)))
		}
	}
	calls.Wait()
}

// MeasureMix plays flows side by side against four healthy servers. It logs the busiest server's
// share of the calls of [Machine.Work], and fails the test if that is above 1.3 times an even
// share. connect starts the servers and the client, and returns the flows.
func MeasureMix(t *testing.T, d time.Duration, connect func(*testing.T, *Farm) []Flow) {
	t.Helper()
	var worst float64
	for seed := range uint64(*seeds) {
		Run(t, 4, seed, func(t *testing.T, f *Farm) {
			ctx, cancel := context.WithCancel(t.Context())
			var flows sync.WaitGroup
			for i, flow := range connect(t, f) {
				random := rand.New(rand.NewPCG(seed, uint64(i)))
				flows.Go(func() { flow.play(ctx, t, random) })
				time.Sleep(3 * time.Second) // The next flow finds open calls.
			}
			time.Sleep(d)
			cancel()
			flows.Wait()
			worst = max(worst, f.BusiestShare())
		})
	}
	t.Logf("the busiest server got at most %.2f even shares", worst)
	if worst > 1.3 {
		t.Error("at most 1.3 is allowed")
	}
}
