package faults

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/simnet"
)

// drawResources limits one machine or all of them. It returns the limits, and a process that has
// them.
func (c *cluster) drawResources() (simnet.Resources, *process) {
	r := simnet.Resources{
		Rate:     pick(c.rand, 0, 256, 256, 512, 2000) * simnet.Kilobit,
		Latency:  pick(c.rand, 0, 20*time.Millisecond, 150*time.Millisecond-c.network.latency),
		Backlog:  pick(c.rand, 0, 100*time.Millisecond),
		Handling: pick(c.rand, 0, 0, time.Millisecond, 5*time.Millisecond),
	}
	if r.Latency > r.Backlog { // round trips stay within 300 ms
		r.Latency -= r.Backlog
	}
	p, isEverywhere := c.anyProcess(), c.rand.IntN(2) == 0
	for _, h := range c.hosts {
		if h == p.host || isEverywhere {
			c.limit(h, r)
		}
	}
	c.isScarce.Store(true)
	c.note("", "%v has %v; the others too: %v", p, r, isEverywhere)
	return r, p
}

func (c *cluster) liftLimits() {
	for _, h := range c.hosts {
		c.limit(h, simnet.Resources{})
	}
}

// scarceResources lets the following steps, with all their faults, run on narrow links and slow
// machines.
func (c *cluster) scarceResources() {
	c.disturb(false, "resources become scarce")
	c.drawResources()
}

// A demand is what a workload has to move through the network at the least.
type demand struct {
	bytes    int // of payloads, once for each receiver
	messages int // that do not share a packet with others
	// mayBeFetched says that a member may also fetch the payloads from one that got them earlier,
	// and be handed them.
	mayBeFetched bool
}

// A scarceLoad is a workload around a process whose resources are scarce.
type scarceLoad struct {
	name string
	run  func(*cluster, *process) demand
	// isUnpaced says that it consists of messages or requests, whose first copies leave at once
	// however full the link is.
	isUnpaced bool
}

var scarceLoads = []scarceLoad{
	{"large values", func(c *cluster, p *process) demand { return c.writeSteadily(p, 1+c.rand.IntN(2), 60_000, 0) }, false},
	{"a burst of values", func(c *cluster, p *process) demand { return c.writeSteadily(p, 100, 1000, 0) }, false},
	{"a series of values", func(c *cluster, p *process) demand { return c.writeSteadily(p, 60, 1000, 100*time.Millisecond) }, false},
	{"values of all members", (*cluster).writeEverywhere, false},
	{"values with Sync", (*cluster).writeAndSync, false},
	{"broadcasts", (*cluster).broadcastBurst, false},
	{"small questions", func(c *cluster, p *process) demand { return c.exchange(p, 200, 1000, 10) }, true},
	{"small answers", func(c *cluster, p *process) demand { return c.exchange(p, 200, 10, 1000) }, true},
	{"small messages", func(c *cluster, p *process) demand { return c.exchange(p, 200, 1000, 0) }, true},
	{"large questions", func(c *cluster, p *process) demand { return c.exchange(p, 8, 50_000, 10) }, true},
	{"large answers", func(c *cluster, p *process) demand { return c.exchange(p, 8, 10, 50_000) }, true},
	{"one huge message", func(c *cluster, p *process) demand { return c.exchange(p, 1, 500_000, 0) }, true},
	{"a joiner", (*cluster).joinWithoutMaps, false},
}

// The work that a workload may cause.
const (
	mostCopies      = 1.5  // of its payloads
	bytesForMessage = 700  // for the headers of a message, of its confirmation and of the receipt
	bytesForPair    = 8000 // for the handshakes between two members
	idleBytes       = 600  // of each member in a second
	dialsForPair    = 3
	dialsForProbe   = 4 // if it is late, its sender and the relays test the port
	// More than unpacedBurst messages at once overflow the queue. That costs floodCopies further
	// copies of each, and those that are dropped several times also try a connection.
	unpacedBurst, floodCopies = 8, 2
)

// scarceWorkload checks that slowness alone causes neither further work, nor suspicions, nor
// problems.
func (c *cluster) scarceWorkload() {
	c.settle()
	c.wait(20 * c.period) // for the checks of paths that earlier faults have caused
	known := append(c.problems(), selkie.ProblemClock)
	if !c.hasStreams() {
		known = append(known, selkie.ProblemStreams)
	}
	r, p := c.drawResources()
	c.maySuspect.Store(c.isOverwhelming(r))
	c.wait(30 * c.period) // until probes have measured the new paths
	idleRate := c.measureIdleRate()
	load := pick(c.rand, scarceLoads...)
	c.note("", "workload: %s", load.name)
	c.maySuspect.Store(c.mayDelayProbes(r, load))
	began, before, ownBefore := time.Now(), c.network.Sent(), p.socket.Host().Sent()
	d := load.run(c, p)
	c.eventually(600, c.checkDelivered)
	took := time.Since(began)
	c.wait(15 * c.period) // for work that was put off, and for problems to be named

	sent, pairs := c.network.Sent().Since(before), len(c.hosts)*(len(c.hosts)-1)/2
	bytes, dials := sent.Bytes(), sent.Dials
	needed := int(mostCopies*float64(d.bytes)) + d.messages*bytesForMessage + pairs*bytesForPair
	c.note("", "%d bytes and %d dials in %v, for %+v", bytes, dials, took, d)
	mostDials := (pairs+2)*dialsForPair + d.bytes/20_000 + 2*dialsForProbe*int(took/c.period)
	if load.isUnpaced && d.messages > unpacedBurst {
		needed += floodCopies * d.bytes
		mostDials += d.messages / 2
	}
	if load.isUnpaced && c.seemsToLackUDP(r, d) {
		mostDials += d.messages
	}
	most := needed + idleRate*int(time.Since(began)/time.Second)
	if c.transport.ca != nil {
		most += dials * bytesForPair / 2
	}
	if own := p.socket.Host().Sent().Since(ownBefore).Bytes(); own > most {
		c.fail("", "%s: %v sends %d bytes for %+v, want at most %d", load.name, p, own, d, most)
	}
	if d.mayBeFetched {
		most += int(mostCopies * float64(d.bytes))
	}
	if c.isRelayed { // a relay leaves a member that it finds too slow to the writer
		most += d.bytes
	}
	if bytes > most {
		c.fail("", "%s: the members send %d bytes for %+v, want at most %d", load.name, bytes, d, most)
	}
	if dials > mostDials && c.hasStreams() {
		c.fail("", "%s: the members dial %d times for %+v, want at most %d", load.name, dials, d, mostDials)
	}
	if most := 20*c.period + timeFor(r, 2*needed); took > most && c.hasStreams() {
		c.fail("", "%s: it takes %v, want at most %v", load.name, took, most)
	}
	for _, q := range c.running() {
		for kind := range q.reported {
			if !slices.Contains(known, kind) {
				c.fail("", "%s: %v reports the problem %s: %v", load.name, q, kind, q.Problems())
			}
		}
	}
	c.settle()
}

// The traffic that an idle lease may cause.
const (
	renewalsPerSecond = 2
	bytesForRenewal   = 1500 // between the holder and Raft's leader
	bytesForFollower  = 3000 // for each renewal, including the heartbeats until the next one
)

// measureIdleRate returns how many bytes the cluster may send in a second without a workload.
// Leases are renewed all the time, at a cost that depends on the transport and on who holds them.
// That cost is measured, so that it cannot hide the traffic of a workload, and has a fixed limit of
// its own.
func (c *cluster) measureIdleRate() int {
	const seconds = 10
	before := c.network.Sent()
	c.wait(seconds * time.Second)
	rate := len(c.hosts) * idleBytes
	if c.leases != nil {
		measured := c.network.Sent().Since(before).Bytes() / seconds
		c.note("", "the idle members send %d bytes a second", measured)
		renewals := len(leaseNames) * renewalsPerSecond
		most := rate + renewals*(bytesForRenewal+(c.leases.voters-1)*bytesForFollower)
		if measured > most {
			c.fail("", "the idle members send %d bytes a second, want at most %d", measured, most)
		}
		rate += measured
	}
	return rate
}

// mayDelayProbes reports whether the start of a workload may cause a suspicion, which then has to
// be refuted. These are the cases that docs/internals/pacing.md lists.
func (c *cluster) mayDelayProbes(r simnet.Resources, load scarceLoad) bool {
	isAwkward := r.Latency > 100*time.Millisecond || !c.transport.hasUDP() || !c.hasStreams()
	if c.isOverwhelming(r) || c.queuesProbesBehindRelays(r) {
		return true
	}
	return r.Rate == 256*simnet.Kilobit && isAwkward || load.isUnpaced && (r.Rate != 0 || r.Handling > time.Millisecond || !c.transport.hasUDP())
}

// queuesProbesBehindRelays reports whether a probe on a long path waits too long for its turn among
// the connections of a relay. One segment of each of 20 takes almost half a second at 512 kbit/s.
func (c *cluster) queuesProbesBehindRelays(r simnet.Resources) bool {
	isLongAndNarrow := r.Latency > 100*time.Millisecond && r.Rate == 512*simnet.Kilobit
	return isLongAndNarrow && c.isLarge() && !c.transport.hasUDP()
}

// seemsToLackUDP reports whether a burst waits in a slow machine's queue of datagrams for longer
// than the protocol's round trip. Its streams are answered meanwhile, so each call takes one.
func (c *cluster) seemsToLackUDP(r simnet.Resources, d demand) bool {
	return c.transport.hasUDP() && r.Handling*time.Duration(d.messages) > c.period/2
}

// isOverwhelming reports whether a machine needs a quarter of a probe period to handle one packet
// of each member.
func (c *cluster) isOverwhelming(r simnet.Resources) bool {
	return r.Handling*time.Duration(len(c.hosts)) >= c.period/4
}

// timeFor returns how long one machine takes to send some bytes, and another to handle them.
func timeFor(r simnet.Resources, bytes int) time.Duration {
	took := r.Handling * time.Duration(bytes/simnet.SegmentSize)
	if r.Rate > 0 {
		took += time.Duration(bytes) * time.Second / time.Duration(r.Rate)
	}
	return took
}

// problems returns the kinds that are reported at present, and forgets those of the past.
func (c *cluster) problems() (kinds []selkie.ProblemKind) {
	for _, p := range c.running() {
		clear(p.reported)
		for _, problem := range p.Problems() {
			kinds, p.reported[problem.Kind] = append(kinds, problem.Kind), true
		}
	}
	return kinds
}

// checkDelivered checks that no member has anything left to send.
func (c *cluster) checkDelivered() *violation {
	for _, p := range c.running() {
		if s := p.Stats(); s.PendingWrites+s.PendingBroadcasts > 0 {
			return violated("", "%v has %d writes and %d broadcasts left", p, s.PendingWrites, s.PendingBroadcasts)
		}
	}
	return c.checkMaps()
}

func (c *cluster) writeSteadily(p *process, count, size int, pause time.Duration) demand {
	d := demand{bytes: count * size * (len(c.hosts) - 1), mayBeFetched: true}
	for i := range count {
		c.set(p, key{plainMap, fmt.Sprint("scarce", p.host.name, i)}, size)
		if c.wait(pause); pause > 0 {
			d.messages += len(c.hosts) - 1
		}
	}
	return d
}

func (c *cluster) writeEverywhere(*process) demand {
	d := demand{mayBeFetched: true}
	for _, p := range c.busyProcesses() {
		d.bytes += c.writeSteadily(p, 1, 20_000, 0).bytes
	}
	return d
}

func (c *cluster) writeAndSync(p *process) demand {
	d := demand{mayBeFetched: true}
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
	defer cancel()
	for range 3 {
		d.bytes += c.writeSteadily(p, 1, 30_000, 0).bytes
		c.must(p.Sync(ctx))
	}
	return d
}

func (c *cluster) broadcastBurst(p *process) demand {
	const count, size = 100, 1000
	topic := c.anyTopic()
	for range count {
		c.must(c.broadcast(p, topic, size))
	}
	return demand{bytes: count * size * (len(c.hosts) - 1)}
}

// exchange makes requests at once. The process sends the larger half of each, and the others take
// turns.
func (c *cluster) exchange(p *process, count, size, answerSize int) demand {
	if !c.hasStreams() {
		size, answerSize = min(size, 1000), min(answerSize, 1000)
	}
	others := slices.DeleteFunc(c.running(), func(q *process) bool { return q == p })
	// Over a connection, probes wait behind all requests. The manual asks a program to limit them
	// on such a link.
	const limitedCalls = 32
	mustLimit := !c.transport.hasUDP() && p.host.resources.Rate == 256*simnet.Kilobit
	var all []*request
	for i := range count {
		r := &request{from: p, to: others[i%len(others)], size: size, answerSize: answerSize, timeout: 2 * time.Minute}
		if answerSize > size {
			r.from, r.to = r.to, r.from
		}
		all = append(all, c.call(r))
		if mustLimit && len(all)%limitedCalls == 0 {
			c.callers.Wait()
		}
	}
	c.requireSuccesses(all, count)
	return demand{bytes: count * (size + answerSize), messages: count}
}

// joinWithoutMaps replaces a member by one that has to copy the maps.
func (c *cluster) joinWithoutMaps(p *process) demand {
	d := c.writeSteadily(p, 20, 5000, 0)
	c.eventually(600, c.checkDelivered)
	h := c.spareHost()
	c.leave(h.process)
	c.replaceDisk(h, "")
	c.wait(5 * c.period)
	c.checkWhenReady(c.start(h))
	s := h.process.Stats()
	d.bytes += s.MapBytes + s.MapDeletedBytes + len(c.hosts)*bytesForPair
	for _, q := range c.running() {
		d.bytes += len(q.tag)
	}
	return d
}
