package faults

import (
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/swim"
)

// powerCut switches all machines off. They boot in any order and at any pace, and some stay off
// until the cluster settles again. In a cluster with disks, one seed may have lost its data.
func (c *cluster) powerCut() {
	if !c.hasDisks() {
		return // All maps would be lost.
	}
	c.settle()
	c.wait(15 * time.Second) // The saved states have all members.
	c.disturb(false, "the power is cut")
	for _, p := range c.running() {
		c.maps.save(p, time.Now().Add(-time.Second))
		p.socket.Host().PowerOff()
	}
	for _, p := range c.running() {
		p.disk.failAfter(0)
		p.socket.Kill()
		_ = p.Close() // Its disk fails.
		c.remove(p)
	}
	sleep(pick(c.rand, time.Second, time.Minute, 2*day))
	var blank *host
	if c.rand.IntN(2) == 0 {
		blank = c.spareHost()
		c.replaceDisk(blank, "")
	}
	order := c.rand.Perm(len(c.hosts))
	numOff := c.rand.IntN(min(len(c.hosts)-1, 3))
	var off []*host
	for _, i := range order[:numOff] {
		off = append(off, c.hosts[i])
		c.unpowered.Store(c.hosts[i].addr, true)
	}
	defer c.unpowered.Clear()
	pace := pick(c.rand, time.Millisecond, time.Second, 5*time.Second, 15*time.Second)
	for _, i := range order[numOff:] {
		c.start(c.hosts[i])
		c.wait(time.Duration(c.rand.Int64N(int64(2 * pace / time.Duration(1+len(c.hosts)/10)))))
	}
	for _, p := range c.running() {
		c.eventually(30, func() *violation { return checkReady(p) })
	}
	for _, p := range c.running() {
		if p.host != blank && c.forgetAfter == 0 {
			c.eventually(120, func() *violation { return checkListedAsDown(p, off) })
		}
	}
}

func checkReady(p *process) *violation {
	if err := p.Ready(); err != nil {
		return violated("", "%v is not ready: %v", p, err)
	}
	return nil
}

func checkListedAsDown(p *process, off []*host) *violation {
	for _, h := range off {
		if m, isListed := p.Member(h.addr); !isListed || m.State != swim.Down {
			return violated("", "%v does not list %s, which is still off, as down: %v", p, h.name, m)
		}
	}
	return nil
}

// checkUnpowered fails the run if an event says that a machine which has lost its power is up, or
// has left.
func (c *cluster) checkUnpowered(p *process, e selkie.Event) {
	if _, isOff := c.unpowered.Load(e.Member.Addr()); isOff && (e.Kind == selkie.EventUp || e.Kind == selkie.EventLeft) {
		c.fail("", "%v reports %v for %v, which has lost its power", p, e.Kind, e.Member)
	}
}
