package nodes

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/simnet"
)

// These tests check what the manual says about requests, which do not cross a cut.

func TestRequestAcrossACutTimesOutAlthoughItsReceiverOwnsKeys(t *testing.T) {
	t.Parallel()
	withCutCluster(t, 3, func(t *testing.T, c cutCluster) {
		caller := c.nodes[1]
		receiver := nodetest.Receive(c.nodes[2], func(m selkie.Message) { m.Respond(nil) })
		c.cut(oneBridge)
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		_, err := caller.Request(ctx, receiver.Self().ID, nil)
		assert.Equal(t, "the request has timed out", errors.Is(err, context.DeadlineExceeded), true)
		assert.Equal(t, "owners", len(caller.Owners("key", 3)), 3)
	})
}

// With -v, this prints the figures of docs/performance.md.
func TestRequestsWaitForTCPWhereUDPIsBlocked(t *testing.T) {
	t.Parallel()
	long.Only(t)
	const safeRate = 50
	for _, rate := range []int{safeRate, 100, 200} {
		withCutCluster(t, 3, func(t *testing.T, c cutCluster) {
			bridge := c.nodes[0].Self().Addr()
			receiver := nodetest.Receive(c.nodes[2], func(m selkie.Message) { m.Respond(nil) })
			nodetest.Cut(c.network, simnet.UDP, func(from, to netip.AddrPort) bool { return from != bridge && to != bridge })
			time.Sleep(30 * time.Second)
			failures, median := requestForTenSeconds(t.Context(), c.nodes[1], receiver.Self().ID, rate)
			t.Logf("at %d a second, %d of %d requests fail, and the median takes %v", rate, failures, 10*rate, median)
			if rate == safeRate {
				assert.Equal(t, "failures", failures, 0)
				assert.AtMost(t, "the median", median, 300*time.Millisecond)
			}
		})
	}
}

// requestForTenSeconds starts small requests at a rate per second, and gives each two seconds.
func requestForTenSeconds(ctx context.Context, caller *selkie.Node, to selkie.ID, rate int) (failures int, median time.Duration) {
	var failed atomic.Int64
	var calls sync.WaitGroup
	times := make([]time.Duration, 10*rate)
	for i := range times {
		calls.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
			defer cancel()
			began := time.Now()
			_, err := caller.Request(ctx, to, make([]byte, 100))
			times[i] = time.Since(began)
			if err != nil {
				failed.Add(1)
			}
		})
		time.Sleep(time.Second / time.Duration(rate))
	}
	calls.Wait()
	slices.Sort(times)
	return int(failed.Load()), times[len(times)/2]
}
