package delivery_test

import (
	"errors"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/simnet"
	"github.com/selkie-go/selkie/transport/tcp"
)

// Over TCP, the requests of a second arrive at once when an outage ends. If it has lasted about as
// long as a suspicion, the receiver may declare their caller down just after it has accepted them.
// That depends on the order of its goroutines and the phase of its probes, so the test tries many.
func TestRequestsAreNotRefusedAfterAnOutageOverTCP(t *testing.T) {
	const trials, outage = 60, 6700 * time.Millisecond
	for trial := range time.Duration(trials) {
		nodetest.OnSimulatedLAN(t, 2, func(t *testing.T, network *simnet.Network, nodes []*selkie.Node) {
			nodetest.Receive(nodes[1], nodetest.Echo)
			phase := trial * time.Second / trials
			time.Sleep(phase)
			time.AfterFunc(time.Second, func() {
				nodetest.Cut(network, simnet.TCP, func(_, _ netip.AddrPort) bool { return true })
			})
			time.AfterFunc(time.Second+outage, func() {
				network.Change(func(c *simnet.Conditions) { c.Cut = nil })
			})
			if count := countRefusals(nodes[0], nodes[1], outage+3*time.Second); count > 0 {
				t.Errorf("%d requests are refused after an outage at the phase %v", count, phase)
			}
		}, nodetest.OverTCP(t, tcp.Config{}))
	}
}

// countRefusals makes 100 requests a second for some time, and returns how many were refused.
func countRefusals(from, to *selkie.Node, lasts time.Duration) int {
	var refusals atomic.Int32
	var calls sync.WaitGroup
	for began := time.Now(); time.Since(began) < lasts; time.Sleep(10 * time.Millisecond) {
		calls.Go(func() {
			err := nodetest.AskWithin(time.Second, from, to, []byte("question"))
			if _, isRefused := errors.AsType[*selkie.RefusedError](err); isRefused {
				refusals.Add(1)
			}
		})
	}
	calls.Wait()
	return int(refusals.Load())
}
