package delivery_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/simnet"
)

// Until its first reply arrives, each caller sees the same silence as at a cut. Their searches for
// a detour must not fill the link of the member that they all call.
func TestSuddenDelayCausesFewPackets(t *testing.T) {
	t.Parallel()
	for _, delay := range []time.Duration{160 * time.Millisecond, 200 * time.Millisecond} {
		inWorld(t, 12, func(w *world) {
			nodetest.Receive(w.nodes[0], func(m selkie.Message) { _ = m.Respond(nil) })
			for range 5 {
				w.callFromAll()
			}
			for i := range w.nodes {
				w.host(i).Limit(simnet.Resources{Latency: delay})
			}
			before := w.network.Sent()
			w.callFromAll()
			packets := w.network.Sent().Since(before).Packets / (len(w.nodes) - 1)
			assert.AtMost(w.t, "packets for each call", packets, 55) // A full search makes it 80.
		})
	}
}

// callFromAll lets all other members call member 0 at once, and waits for the traffic to end.
func (w *world) callFromAll() {
	ctx, cancel := context.WithTimeout(w.t.Context(), 5*time.Second)
	defer cancel()
	var calls sync.WaitGroup
	for _, n := range w.nodes[1:] {
		calls.Go(func() {
			_, err := n.Request(ctx, w.nodes[0].Self().ID, nil)
			assert.Must(w.t, err)
		})
	}
	calls.Wait()
	time.Sleep(2 * time.Second)
}

// The long probe period keeps the dead member listed while it is called.
func TestSearchesForADeadMemberBecomeRare(t *testing.T) {
	t.Parallel()
	slowDetection := func(c *selkie.Config) {
		c.Protocol.Period = 10 * time.Second
		c.Protocol.RoundTrip = time.Second / 2
	}
	inWorld(t, 6, func(w *world) {
		searches := w.service(1).CountSearches()
		w.host(2).PowerOff()
		w.run(load{rate: 10, lasts: 20 * time.Second, timeout: time.Second})
		assert.AtMost(w.t, "searches", int(searches.Load()), 12)
	}, slowDetection)
}
