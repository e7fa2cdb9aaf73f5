package probe

import (
	"context"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/selkie-go/selkie/internal/simnet"
)

// A load is requests that member 0 begins at a fixed rate, without waiting for answers.
type load struct {
	count, size    int
	pause, timeout time.Duration
}

// request runs a load, and returns the times of its requests. That of a failed one is its timeout.
// The requests go in turn to members 1 and 2, which are in other zones if there are any.
func (c *cluster) request(l load) (took []time.Duration, failed int) {
	took = make([]time.Duration, l.count)
	var all sync.WaitGroup
	for i := range took {
		all.Go(func() {
			ctx, cancel := context.WithTimeout(c.t.Context(), l.timeout)
			defer cancel()
			began := time.Now()
			_, err := c.members[0].Request(ctx, c.members[1+i%2].Self().ID, make([]byte, l.size))
			took[i] = time.Since(began)
			if err != nil {
				took[i] = l.timeout
			}
		})
		sleep(l.pause)
	}
	all.Wait()
	for _, d := range took {
		if d >= l.timeout {
			failed++
		}
	}
	return took, failed
}

// measureRequests runs the workloads of requests. It ends with an outage, which leaves the
// connections slow.
func (c *cluster) measureRequests() {
	limit, isUDP := c.roundTrip, !c.isTLS
	bound := boundIf(c.isPlain(), limit+2*ms)
	c.request(load{2, smallSize, 0, time.Minute}) // The members have now talked to each other.

	took, _ := c.request(load{9, smallSize, time.Second, time.Minute})
	c.addTime("A single small request (median)", percentile(took, 50), limit, bound)

	took, _ = c.request(load{200, smallSize, 0, time.Minute})
	c.addTime("200 small requests at once (the slowest)", slices.Max(took), limit, bound)

	took, _ = c.request(load{2000, smallSize, 10 * ms, time.Minute})
	c.addTime("100 small requests a second (98th percentile)", percentile(took, 98), limit, boundIf(isUDP, 3*limit+100*ms))

	took, _ = c.request(load{8, 500_000, 0, 5 * time.Minute})
	c.addTime("8 requests of 500 kB at once (the slowest)", slices.Max(took), limit, boundIf(c.isPlain() && limit <= 100*ms, 900*ms))

	c.measureRecovery("Of 1,500 requests after an outage of 1 s, those that fail", max(500*ms, 2*limit), func() {
		c.paths.Change(func(all *simnet.Conditions) {
			all.Cut = func(_, _ netip.AddrPort) simnet.Protocols { return simnet.UDP | simnet.TCP }
		})
		sleep(time.Second)
		c.paths.Change(func(all *simnet.Conditions) { all.Cut = nil })
		sleep(limit + 100*ms)
	})
}

// measureLongerPaths counts the requests that fail after the round trip has risen. It needs a new
// cluster, because a connection that has lost segments keeps a small congestion window for long.
func (c *cluster) measureLongerPaths() {
	timeout := max(500*ms, 2*5*c.roundTrip)
	c.measureRecovery("Of 1,500 requests after the round trip has risen fivefold, those that fail", timeout, func() {
		c.paths.Change(func(all *simnet.Conditions) { all.Latency, all.ZoneLatency = 5*all.Latency, 5*all.ZoneLatency })
	})
}

// measureRecovery makes 300 requests a second before, during and after a fault, and counts the
// failures of those after it.
func (c *cluster) measureRecovery(title string, timeout time.Duration, fault func()) {
	const pause = time.Second / 300
	var earlier sync.WaitGroup
	defer earlier.Wait()
	isOver := make(chan struct{})
	earlier.Go(func() {
		for {
			earlier.Go(func() { c.request(load{2, smallSize, pause, timeout}) })
			select {
			case <-time.After(2 * pause):
			case <-isOver:
				return
			}
		}
	})
	sleep(2 * time.Second)
	fault()
	close(isOver)
	_, failed := c.request(load{1500, smallSize, pause, timeout})
	f := figure{Title: title, Value: float64(failed), Bound: noBound}
	if c.isPlain() {
		f.Bound = 0
	}
	c.add(f)
}
