package probe

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/simnet"
)

// A hindrance is an ordinary trouble in which all calls can still succeed.
type hindrance struct {
	name string
	// run makes the calls, and returns how many have failed.
	run func(*cluster) int
}

var hindrances = []hindrance{
	{"1,000 of 1.2 kB on a path that drops large datagrams", (*cluster).withoutLargeDatagrams},
	{"2,000 at once beside a slow topic", (*cluster).besideSlowTopic},
	{"6,000 at once to a slow receiver", (*cluster).toSlowReceiver},
	{"50 for 500 kB after a caller has died", (*cluster).afterCallerDied},
}

func (c *cluster) withoutLargeDatagrams() int {
	c.paths.Change(func(all *simnet.Conditions) { all.LargestDatagram = 1200 })
	_, failed := c.request(load{1000, 1200, 10 * ms, 3 * time.Second})
	return failed
}

func (c *cluster) besideSlowTopic() int {
	c.serve("slow", 50*ms)
	c.serve("fast", ms/10)
	var backlog sync.WaitGroup
	defer backlog.Wait()
	backlog.Go(func() { c.ask(0, "slow", load{count: 4000, timeout: 5 * time.Second}) })
	sleep(2 * time.Second)
	return c.ask(0, "fast", load{count: 2000, timeout: 2 * time.Second})
}

// toSlowReceiver makes a burst of calls to a member that has lately heard from all others.
func (c *cluster) toSlowReceiver() (failed int) {
	c.serve("jobs", ms)
	for from := range c.members {
		failed += c.ask(from, "jobs", load{count: 1, timeout: time.Minute})
	}
	return failed + c.ask(0, "jobs", load{count: 6000, timeout: time.Minute})
}

// afterCallerDied turns a machine off while 100 MB of answers are prepared for it.
func (c *cluster) afterCallerDied() int {
	const dying = 2
	export := make([]byte, 500_000)
	messages := c.members[1].Topic("export").Receive(c.t.Context())
	go func() {
		for m := range messages {
			time.AfterFunc(500*ms, func() { _ = m.Respond(export) })
		}
	}()
	var exports sync.WaitGroup
	defer exports.Wait()
	exports.Go(func() { c.ask(dying, "export", load{count: 200, timeout: time.Minute}) })
	sleep(100 * ms)
	c.paths.Host(addrOf(dying)).PowerOff()
	assert.Must(c.t, c.members[dying].Close())
	sleep(7 * time.Second) // It is down by now.
	return c.ask(0, "export", load{count: 50, pause: 100 * ms, timeout: 2 * time.Second})
}

// serve makes member 1 answer the requests of a topic, one at a time.
func (c *cluster) serve(topic string, work time.Duration) {
	messages := c.members[1].Topic(topic).Receive(c.t.Context())
	var server sync.WaitGroup
	c.t.Cleanup(server.Wait)
	server.Go(func() {
		answer := make([]byte, smallSize)
		for m := range messages {
			sleep(work)
			_ = m.Respond(answer)
		}
	})
}

// ask runs a load from a member to a topic of member 1, and returns how many requests have failed.
func (c *cluster) ask(from int, topic string, l load) int {
	var failed atomic.Int32
	var all sync.WaitGroup
	for range l.count {
		all.Go(func() {
			ctx, cancel := context.WithTimeout(c.t.Context(), l.timeout)
			defer cancel()
			_, err := c.members[from].Topic(topic).Request(ctx, c.members[1].Self().ID, make([]byte, l.size))
			if err != nil {
				failed.Add(1)
			}
		})
		sleep(l.pause)
	}
	all.Wait()
	return int(failed.Load())
}

// TestHinderedRequests checks that no request fails among five members, or prints the figures of
// two sizes.
func TestHinderedRequests(t *testing.T) {
	for _, size := range []int{5, 64} {
		if size > 5 && !*isPrinting && !long.Enabled() {
			continue
		}
		column := fmt.Sprint(size, " members")
		for _, h := range hindrances {
			t.Run(fmt.Sprintf("hindered, %s, %s", column, h.name), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					failed := h.run(startCluster(t, networks[0], size))
					figure{
						Title:     "Of the requests under an ordinary hindrance, those that fail",
						Condition: h.name,
						Size:      column,
						Value:     float64(failed),
						Bound:     0,
						Margin:    failureMargin,
					}.report(t)
				})
			})
		}
	}
}
