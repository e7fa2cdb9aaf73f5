package faults

import (
	"bytes"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/replication"
	"github.com/selkie-go/selkie/swim"
)

var onlyRelayed = flag.Bool("relayed", false, "let the members relay with all seeds; by default they do with two in five")

func (p *process) takeParts(repairs *repairLog, parts []any) {
	for _, part := range parts {
		switch part := part.(type) {
		case *loop.Loop:
			p.loop = part
		case *replication.Maps:
			part.ObserveRepairs(func(with swim.ID) { repairs.note(p, with) })
		}
	}
}

// zoneOf returns the zone of a member. Half of the seeds have none, and the others two or three,
// one of them without a name.
func zoneOf(seed uint64, member int) string {
	zones := [...]int{1, 1, 2, 3}[seed/5%4]
	return [...]string{"", "east", "west"}[member%zones]
}

// deliveryTime returns how long a write or a broadcast may take in a fast cluster. That is a
// second, unless the rules of relaying allow more.
func (c *cluster) deliveryTime() time.Duration {
	if !c.isRelayed {
		return time.Second
	}
	hops := 6
	if !c.isLarge() {
		hops = len(c.hosts) - 1 // The narrow tree may be a chain.
	}
	forHop := 150 * time.Millisecond // rule R2
	return max(time.Second, time.Duration(hops)*forHop)
}

// changeZone makes the members disagree about the zones, until all have heard of it.
func (c *cluster) changeZone(p *process) {
	zone := pick(c.rand, "east", "west", "north")
	err := p.SetTag("zone", zone)
	c.note("", "%v moves to the zone %s: %v", p, zone, err)
}

// hang stops a process for a while. Its machine still accepts connections.
func (c *cluster) hang(p *process) {
	d := pick(c.rand, c.period, 3*c.period, 20*c.period)
	c.disturb(false, "%v hangs for %v", p, d)
	p.socket.Host().Pause(d)
	c.callers.Go(func() { p.loop.DoIfOpen(func() { sleep(d) }) })
}

func (c *cluster) cutOff(p *process) {
	c.disturb(false, "%v is cut off", p)
	for _, other := range c.hosts {
		c.separate(p.host, other, udp|tcp)
	}
}

// restart makes the members disagree, until all have heard of the new process.
func (c *cluster) restart(p *process) {
	c.stop(p)
	c.start(p.host)
}

// failingRelay lets a member fail while the writes and broadcasts of others pass through it. The
// rest must get them all, without waiting for the fault to end.
func (c *cluster) failingRelay() {
	if len(c.hosts) < 4 {
		return
	}
	c.settle()
	relay := c.spareHost().process
	rest := slices.DeleteFunc(c.running(), func(p *process) bool { return p == relay })
	fail, failAt := pick(c.rand, c.crash, c.hang, c.leave, c.cutOff, c.restart, c.restart, c.changeZone), c.rand.IntN(20)
	pause, written := pick(c.rand, 2*time.Millisecond, 30*time.Millisecond), content{}
	for i := range 20 {
		p, k := pick(c.rand, rest...), key{plainMap, fmt.Sprint("relayed", i)}
		c.broadcast(p, c.anyTopic(), 100)
		c.set(p, k, pick(c.rand, 20, 2000))
		written[k], _ = p.Map(k.mapName).Get(k.name)
		if c.wait(pause); i == failAt {
			fail(relay)
		}
	}
	c.eventually(6, func() *violation {
		for _, p := range rest {
			for k, want := range written {
				if got, _ := p.Map(k.mapName).Get(k.name); !bytes.Equal(got, want) {
					return violated(k.String(), "has not reached %v", p)
				}
			}
		}
		return c.broadcasts.check(rest, false)
	})
	c.callers.Wait()
}

// skipDraw draws a number in four of seven seeds. The plans of the seeds that .ci/sim replays depend
// on that.
func skipDraw(seed uint64, r *rand.Rand) {
	if seed%7 < 2 || seed%7 >= 5 {
		r.Uint64()
	}
}
