package probe

import (
	"fmt"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

const (
	mapName   = "everyday"
	smallSize = 100 // bytes
)

// A series is some writes or broadcasts.
type series struct {
	count, size int
	send        func(n *selkie.Node, payload []byte) error
	sender      func() int
	pause       func() time.Duration // after each
}

func write(n *selkie.Node, payload []byte) error {
	return n.Map(mapName).Set(fmt.Sprintf("%x", payload[:4]), payload)
}

func broadcast(n *selkie.Node, payload []byte) error { return n.Broadcast(payload) }

func (c *cluster) anyMember() int { return c.random.IntN(len(c.members)) }

// inTurn returns a function that goes through the members from the last to the first.
func (c *cluster) inTurn() func() int {
	next := len(c.members)
	return func() int {
		next--
		return next
	}
}

func oneMember() int { return 3 }

func every(pause time.Duration) func() time.Duration { return func() time.Duration { return pause } }

// atRandom returns the pauses of independent events with a mean rate per second.
func (c *cluster) atRandom(rate float64) func() time.Duration {
	return func() time.Duration { return time.Duration(c.random.ExpFloat64() / rate * float64(time.Second)) }
}

// spread runs a series, and returns how long its items took to reach all members, and their own
// zones. It then waits until the cluster is quiet again.
func (c *cluster) spread(s series) (toAll, toOwnZone []time.Duration) {
	var items []*item
	for range s.count {
		sender := s.sender()
		it, payload := c.arrivals.add(sender, s.size)
		assert.Must(c.t, s.send(c.members[sender], payload))
		items = append(items, it)
		sleep(s.pause())
	}
	for began := time.Now(); time.Since(began) < 2*time.Minute; sleep(time.Second) {
		toAll, toOwnZone, isComplete := c.arrivals.delays(items)
		if isComplete {
			sleep(3 * time.Second)
			return toAll, toOwnZone
		}
	}
	c.t.Fatalf("items of %d bytes have not reached all members in two minutes", s.size)
	return nil, nil
}

// measureWrites runs the workloads of maps and broadcasts.
func (c *cluster) measureWrites() {
	limit := c.roundTrip / 2
	bound := boundIf(c.isPlain(), limit+15*ms)

	toAll, _ := c.spread(series{3, smallSize, write, c.inTurn(), every(2 * time.Second)})
	c.addTime("The first write of a member reaches all (median)", percentile(toAll, 50), limit, noBound)

	c.spread(series{len(c.members), smallSize, write, c.inTurn(), every(100 * ms)}) // All members have now talked to each other.
	toAll, _ = c.spread(series{9, smallSize, write, c.anyMember, every(2 * time.Second)})
	c.addTime("A single small write reaches all (median)", percentile(toAll, 50), limit, bound)

	toAll, _ = c.spread(series{100, smallSize, write, c.anyMember, c.atRandom(20)})
	c.addTime("20 small writes a second of all members reach all (median)", percentile(toAll, 50), limit, bound)
	c.addTime("The same (95th percentile)", percentile(toAll, 95), limit, noBound)

	toAll, _ = c.spread(series{100, smallSize, write, oneMember, c.atRandom(20)})
	c.addTime("20 small writes a second of one member reach all (median)", percentile(toAll, 50), limit, bound)

	toAll, _ = c.spread(series{100, smallSize, broadcast, c.anyMember, c.atRandom(20)})
	c.addTime("20 small broadcasts a second of all members reach all (median)", percentile(toAll, 50), limit, bound)

	toAll, _ = c.spread(series{100, smallSize, broadcast, oneMember, c.atRandom(20)})
	c.addTime("20 small broadcasts a second of one member reach all (median)", percentile(toAll, 50), limit, bound)

	toAll, toOwnZone := c.spread(series{25, 5000, write, c.anyMember, c.atRandom(5)})
	c.addTime("5 writes a second of 5 kB reach their own zone (median)", percentile(toOwnZone, 50), c.localRoundTrip()/2, boundIf(c.isPlain(), 20*ms))
	c.addTime("The same writes reach all (median)", percentile(toAll, 50), limit, noBound)

	if c.zones > 1 {
		c.measureCrossings(15_000)
		c.measureCrossings(60_000)
	}
}

// measureCrossings counts the copies of a large value that cross zones, beyond the traffic of the
// idle cluster.
//
// TODO: Under loss, the time that counts as idle can still have repairs, so the result can be too
// low, or even negative. Those cells have no bound.
func (c *cluster) measureCrossings(size int) {
	const count = 5
	began, before := time.Now(), c.paths.Sent()
	c.spread(series{count, size, write, c.anyMember, every(time.Second)})
	took, after := time.Since(began), c.paths.Sent()
	sleep(took)
	bytes := after.Since(before).CrossZone - c.paths.Sent().Since(after).CrossZone
	f := figure{Title: fmt.Sprintf("Copies of a value of %d kB that cross zones", size/1000), Limit: float64(c.zones - 1), Bound: noBound}
	f.Value = float64(bytes) / float64(count*size)
	if c.isPlain() {
		f.Bound = 4
	}
	c.add(f)
}
