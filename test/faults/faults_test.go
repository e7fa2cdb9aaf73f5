package faults

import (
	"slices"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/simnet"
)

func (c *cluster) heal() {
	c.network.heal()
	c.liftLimits()
	for _, p := range c.running() {
		p.disk.repair()
		p.delay.Store(0)
		if p.stopReceiving == nil {
			c.receive(p)
		}
	}
}

// disturb notes a fault of the network. Members stay reachable under a mild one, if it is the only
// one.
func (c *cluster) disturb(isMild bool, format string, args ...any) {
	wasCalm := c.isCalm.Swap(false)
	c.wasCut = c.wasCut || !isMild || !wasCalm
	c.note("", format, args...)
}

func (c *cluster) losePackets() {
	loss := pick(c.rand, 0.02, 0.1, 0.4)
	isMild := loss <= 0.1
	c.disturb(isMild, "loss of %v", loss)
	c.network.Change(func(n *simnet.Conditions) {
		n.DatagramLoss, n.SegmentLoss = loss, loss
		if !isMild && c.transport.hasUDP() { // Heavy loss spares the streams, so that members fall back on them.
			n.SegmentLoss = 0
		}
	})
}

func (c *cluster) slowUploads() {
	rate := pick(c.rand, 100<<10, 1<<20)
	c.disturb(true, "uploads carry %d bytes a second", rate)
	c.limitUploads(rate)
}

func (c *cluster) cutOneWay() {
	order := c.rand.Perm(len(c.hosts))
	from, to := c.hosts[order[0]], c.hosts[order[1]]
	c.disturb(len(c.hosts) > 2, "cut from %s to %s", from.name, to.name)
	c.network.cut(from.addr, to.addr, udp|tcp)
}

func (c *cluster) partition() {
	order, size := c.rand.Perm(len(c.hosts)), 1+c.rand.IntN(len(c.hosts)/2)
	for _, i := range order[:size] {
		c.disturb(false, "%s is on the other side", c.hosts[i].name)
		for _, j := range order[size:] {
			c.separate(c.hosts[i], c.hosts[j], udp|tcp)
		}
	}
	c.someWrites()
	if !c.isSlow() {
		c.someBroadcasts()
	}
	c.wait(pick(c.rand, 0, 0, 10*c.period, 45*c.period))
}

func (c *cluster) separate(a, b *host, p simnet.Protocols) {
	c.network.cut(a.addr, b.addr, p)
	c.network.cut(b.addr, a.addr, p)
}

func (c *cluster) blockProtocol() {
	h, p := pick(c.rand, c.hosts...), pick(c.rand, udp, tcp)
	c.disturb(p == tcp && c.transport.hasUDP() || p == udp && c.hasStreams(), "%s blocks %s", h.name, map[simnet.Protocols]string{udp: "UDP", tcp: "TCP"}[p])
	for _, other := range c.hosts {
		c.separate(h, other, p)
	}
	if !c.wasCut && c.rand.IntN(2) == 0 {
		c.someWrites()
		c.eventually(60, c.checkMaps)
	}
}

func (c *cluster) resetStreams() {
	c.disturb(true, "all streams break")
	c.network.ResetConnections()
}

func (c *cluster) slowReceiver() {
	p, delay := c.anyProcess(), pick(c.rand, 0, 5*time.Millisecond, time.Second)
	p.wasSlow = true
	if delay > 0 {
		c.note("", "%v takes %v for each message", p, delay)
		p.delay.Store(int64(delay))
	} else if p.stopReceiving != nil {
		c.note("", "%v stops receiving", p)
		p.stopReceiving()
	}
	c.someBroadcasts()
}

func (c *cluster) mayStop(p *process) bool {
	return len(c.running()) > 1 && (c.hasDisks() || p.host != c.hosts[0])
}

// stopOne stops a member that has just accepted data.
func (c *cluster) stopOne() {
	p := c.anyProcess()
	if !c.mayStop(p) {
		return
	}
	c.setMany(p, pick(c.rand, 0, 3, 100), 100)
	for range pick(c.rand, 0, 3, 100) {
		c.broadcast(p, c.anyTopic(), 200)
	}
	c.stop(p)
	if p.host != c.hosts[0] && c.rand.IntN(3) == 0 {
		c.replaceDisk(p.host, "")
	}
}

func (c *cluster) stopAll() {
	if !c.hasDisks() {
		return
	}
	stop := pick(c.rand, c.stop, c.crash)
	for _, p := range c.running() {
		stop(p)
	}
	sleep(pick(c.rand, time.Second, 2*day, 4*day, 30*day))
	switch c.rand.IntN(4) {
	case 0:
		c.note("", "new key")
		c.keys = []selkie.Key{selkie.NewKey()}
	case 1:
		for _, h := range c.hosts {
			skew := time.Duration(h.skew.Load())
			c.setClock(h, pick(c.rand, -10*day, -10*day, 10*day))
			p := c.start(h)
			c.wait(2 * time.Second)
			c.shutDown(p)
			c.setClock(h, skew)
		}
	}
	c.startAll()
}

func (c *cluster) setClock(h *host, skew time.Duration) {
	c.note("", "the clock of %s is off by %v", h.name, skew)
	h.skew.Store(int64(skew))
	c.maps.seeClock(h.now())
}

func (c *cluster) wrongClock() {
	c.setClock(pick(c.rand, c.hosts...), pick(c.rand, -10*day, -2*day, -time.Hour, 0, time.Hour, 2*day, 400*day))
	c.someWrites()
}

func (c *cluster) rotateKeys() {
	if c.transport.ca != nil {
		c.renewCertificates()
	}
	c.disturb(true, "the key is rotated")
	old, next := selkie.NoKey(), selkie.NewKey()
	if len(c.keys) > 0 {
		old = c.keys[0]
	}
	for _, c.keys = range [][]selkie.Key{{old, next}, {next, old}, {next}} {
		for _, p := range c.running() {
			c.must(p.ReloadKeys(c.keys...))
		}
		c.someWrites()
		c.wait(c.period)
	}
}

// lateJoiner checks that a member has the maps from the moment that it is ready.
func (c *cluster) lateJoiner() {
	c.settle()
	h := c.spareHost()
	c.stop(h.process)
	if c.rand.IntN(2) == 0 {
		c.replaceDisk(h, "")
	}
	c.someWrites()
	c.converge()
	c.checkWhenReady(c.start(h))
}

func (c *cluster) checkWhenReady(p *process) {
	for p.Ready() != nil && time.Since(p.started) < 300*c.period {
		c.wait(time.Millisecond + time.Since(p.started)/20)
	}
	c.must(p.Ready())
	c.require(contentOf(c.hosts[0].process).compare(contentOf(p), "the copies of the cluster and of the ready "+p.name))
}

// twoJoiners checks that members without maps do not make each other ready while the others are out
// of reach for a moment.
func (c *cluster) twoJoiners() {
	if len(c.hosts) < 3 {
		return
	}
	c.settle()
	fresh := c.hosts[len(c.hosts)-2:]
	for _, h := range fresh {
		c.shutDown(h.process)
		c.replaceDisk(h, "")
	}
	c.converge()
	c.disturb(false, "%s and %s reach only each other", fresh[0].name, fresh[1].name)
	for _, h := range fresh {
		for _, other := range c.hosts[:len(c.hosts)-2] {
			c.separate(h, other, udp|tcp)
		}
		c.start(h)
	}
	c.wait(pick(c.rand, 5*time.Millisecond, time.Second, 3*time.Second))
	c.heal()
	c.checkWhenReady(fresh[0].process)
}

// daysPass checks that deletions end, and do so without events.
func (c *cluster) daysPass() {
	c.settle()
	c.withoutEvents(func() { c.wait(3*day + 6*time.Hour) })
	for _, p := range c.running() {
		if room := p.Stats().MapDeletedBytes; room > 0 {
			c.fail("", "deletions take %d bytes at %v after three days", room, p)
		}
	}
}

// awayForDays brings a member back that has missed a deletion.
func (c *cluster) awayForDays() {
	h, first, k := c.spareHost(), c.hosts[0], key{plainMap, "missed"}
	c.settle()
	c.set(h.process, k, 20)
	c.settle()
	c.stop(h.process)
	c.delete(first.process, k)
	c.someWrites()
	c.converge()
	away := pick(c.rand, day, 4*day)
	c.wait(away)
	if c.rand.IntN(2) == 0 {
		c.stopAll()
	}
	c.settle()
	if c.hasDisks() && away > 3*day && !h.process.reported[selkie.ProblemSetAside] {
		c.fail(k.String(), "%v was away for %v, and does not report that it set its copy aside", h.process, away)
	}
}

// removeMembers lets members on both sides of a partition remove those that they list as down, dead
// or not.
func (c *cluster) removeMembers() {
	c.partition()
	c.wait(30 * c.period)
	for _, p := range c.running() {
		for m := range p.Members() {
			_, isOff := c.unpowered.Load(m.Addr())
			if m.State == selkie.Down && !isOff && c.rand.IntN(2) == 0 {
				if slices.ContainsFunc(c.running(), func(q *process) bool { return q.Self().Addr() == m.Addr() }) {
					c.broadcasts.hasRemoved = true
				}
				c.note("", "%v removes %v: %v", p, m, p.Remove(m.ID))
			}
		}
	}
}
