package faults

import (
	"time"

	"github.com/selkie-go/selkie/internal/simnet"
)

// dropLargeDatagrams makes all paths behave like a tunnel that passes no fragments. If that is the
// only fault, a steady series of calls that just fit into a datagram must succeed.
func (c *cluster) dropLargeDatagrams() {
	if !c.hasStreams() {
		return
	}
	const largest = 1200
	from, to := c.calmPair()
	c.disturb(true, "datagrams above %d bytes vanish", largest)
	c.network.Change(func(n *simnet.Conditions) { n.LargestDatagram = largest })
	size, answerSize := largest, 10
	if c.rand.IntN(2) == 0 {
		size, answerSize = answerSize, size
	}
	topic := c.anyTopic()
	var all []*request
	for range 200 {
		r := &request{from: from, to: to, topic: topic, size: size, answerSize: answerSize}
		all = append(all, c.callWithin(5*time.Second, r))
		sleep(10 * time.Millisecond)
	}
	c.requireSuccesses(all, len(all))
}

// slowTopic checks that a backlog on one topic leaves room for a burst on another.
func (c *cluster) slowTopic() {
	from, to := c.calmPair()
	c.expectFlood()
	order := c.rand.Perm(len(topics))
	slow, fast := topics[order[0]], topics[order[1]]
	for range 3000 {
		r := &request{from: from, to: to, topic: slow, size: 10, answerSize: 10, work: time.Second / 20}
		c.callWithin(8*time.Second, r)
	}
	sleep(2 * time.Second)
	timeout := 2 * time.Second
	if c.network.latency > time.Millisecond { // Lost copies are repeated only a few in a round trip.
		timeout = 20 * time.Second
	}
	var all []*request
	for range 2000 {
		r := &request{from: from, to: to, topic: fast, size: 10, answerSize: 10, work: time.Second / 1e4}
		all = append(all, c.callWithin(timeout, r))
	}
	c.requireSuccesses(all, len(all))
}

// callBurst checks that more calls than a receiver has room for all get their turn, although it
// also remembers the calls of every other member.
func (c *cluster) callBurst() {
	from, to := c.calmPair()
	c.expectFlood()
	topic := c.anyTopic()
	var all []*request
	for _, p := range c.running() {
		all = append(all, c.callWithin(time.Minute, &request{from: p, to: to, topic: topic, size: 10}))
	}
	answerSize := pick(c.rand, 0, 10)
	to.delay.Store(int64(time.Millisecond))
	for range pick(c.rand, 2000, 6000) {
		r := &request{from: from, to: to, topic: topic, size: 10, answerSize: answerSize}
		all = append(all, c.callWithin(time.Minute, r))
	}
	c.requireSuccesses(all, len(all))
	to.delay.Store(0)
}

// dyingCaller stops a member for which more answers are prepared than there is room for. Once it
// counts as gone, they must hold up no answers to others.
func (c *cluster) dyingCaller() {
	dying, to := c.calmPair()
	if len(c.hosts) < 3 || !c.mayStop(dying) || !c.hasStreams() {
		return
	}
	other := c.anyProcess()
	for other == dying || other == to {
		other = c.anyProcess()
	}
	id := dying.Self().ID
	for i := range 150 {
		r := &request{from: dying, to: to, topic: topics[0], size: 10, answerSize: 500_000}
		if i == 0 {
			r.work = time.Second // All other requests wait behind this one.
		}
		c.callWithin(time.Minute, r)
	}
	sleep(time.Second / 2)
	c.stop(dying)
	c.eventually(300, func() *violation {
		if m, _ := to.Member(dying.host.addr); m.ID == id && m.State.Active() {
			return violated("", "%v still lists %v", to, dying)
		}
		return nil
	})
	sleep(time.Second)
	var all []*request
	for _, answerSize := range []int{10, 500_000} {
		r := &request{from: other, to: to, topic: topics[1], size: 10, answerSize: answerSize}
		all = append(all, c.callWithin(3*time.Second+40*c.network.latency, r))
	}
	c.requireSuccesses(all, len(all))
}

func (c *cluster) callWithin(timeout time.Duration, r *request) *request {
	r.timeout = timeout
	return c.call(r)
}

// expectFlood notes that thousands of calls will wait in buffers, where nobody can see their age.
func (c *cluster) expectFlood() { c.disturb(true, "a flood of calls begins") }
