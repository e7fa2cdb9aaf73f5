package faults

import (
	"net/netip"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/localaddr"
)

// This file has what happens to whole machines: new addresses, and long absences.

// shortMemory is after how long the members of some clusters forget one that is gone.
const shortMemory = 3 * time.Minute

func noInterfaces() ([]localaddr.Interface, error) { return nil, nil }

// renumber gives a host an address that none has had.
func (c *cluster) renumber(h *host) {
	c.addresses++
	next := c.identities.address(c.addresses, true)
	c.note("", "%s moves from %v to %v", h.name, h.addr, next)
	c.network.Host(h.addr).PowerOff()
	h.addr = next
	c.limit(h, h.resources)
}

// changeAddress moves a machine. Its member either follows, or is started again.
func (c *cluster) changeAddress() {
	c.settle()
	h := c.spareHost()
	c.stop(h.process)
	h.followsAddress = h.hasStreams && c.rand.IntN(2) == 0
	if !h.followsAddress {
		c.renumber(h)
		c.start(h)
		return
	}
	c.settle()
	p := h.process
	c.someWrites()
	c.disturb(false, "the address changes under %v", p)
	c.renumber(h)
	p.machine.MoveTo(h.addr)
	p.socket = p.machine.Socket()
	c.eventually(10, func() *violation {
		if at := p.Self().Addr(); at != h.addr {
			return violated("", "%v is still at %v", p, at)
		}
		return nil
	})
}

// returnAmongReplacements lets a member return after another one was replaced, and perhaps
// forgotten. Nobody may report the dead one as up again.
func (c *cluster) returnAmongReplacements() {
	if len(c.hosts) < 3 {
		return
	}
	c.settle()
	order := c.rand.Perm(len(c.hosts) - 1)
	away, replaced := c.hosts[1+order[0]], c.hosts[1+order[1]]
	dead := replaced.addr
	absence := time.Minute + 70*c.period
	if c.forgetAfter > 0 {
		absence += c.forgetAfter
	} else if c.isSlow() {
		absence += day
	}
	var resumed <-chan struct{}
	if c.rand.IntN(2) == 0 {
		resumed = c.suspend(away.process, absence)
	} else {
		c.stop(away.process)
	}
	c.stop(replaced.process)
	c.renumber(replaced)
	c.start(replaced)
	c.wait(absence - c.period)
	c.buried.Store(dead, true)
	c.setClock(away, pick(c.rand, 0, 0, -365*day, 7*day))
	if resumed != nil {
		<-resumed
		c.network.ResetConnections() // The short memory stands for a day, which no unacknowledged segment outlives.
		c.heal()
	} else {
		c.start(away)
	}
	c.eventually(30, func() *violation { return checkBuried(away.process, dead) })
	c.settle()
	c.buried.Delete(dead)
}

// checkBuried checks that a process is ready, and does not list a dead member as active.
func checkBuried(p *process, dead netip.AddrPort) *violation {
	if err := p.Ready(); err != nil {
		return violated("", "%v is not ready: %v", p, err)
	}
	if m, ok := p.Member(dead); ok && m.State.Active() {
		return violated("", "%v still has the dead member %v", p, m)
	}
	return nil
}

// checkEvent fails the run if an event brings a dead member back.
func (c *cluster) checkEvent(p *process, e selkie.Event) {
	if _, isBuried := c.buried.Load(e.Member.Addr()); isBuried && e.Kind == selkie.EventUp {
		c.fail("", "%v reports the dead member %v as up", p, e.Member)
	}
}

// suspend stops the loop of a process for some time, and cuts it off until the next call of heal.
// The channel is closed at the end.
func (c *cluster) suspend(p *process, d time.Duration) <-chan struct{} {
	c.disturb(false, "%v is suspended for %v", p, d)
	for _, other := range c.hosts {
		if other != p.host {
			c.separate(p.host, other, udp|tcp)
		}
	}
	resumed := make(chan struct{})
	go func() {
		defer close(resumed)
		p.loop.DoIfOpen(func() { sleep(d) })
	}()
	c.wait(time.Millisecond)
	return resumed
}
