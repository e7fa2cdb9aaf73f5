package faults

import (
	"context"
	"errors"
	"maps"
	"net/netip"
	"slices"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/swim"
)

// resolve returns the endpoints that a process sends calls to. It is not ok while the process
// cannot know them.
func (c *cluster) resolve(p *process, name string) (endpoints []selkie.Endpoint, ok bool) {
	ended, cancel := context.WithCancel(c.t.Context())
	cancel()
	set, err := p.Resolve(ended, name)
	return set.All(), err == nil
}

func addrsOf(endpoints []selkie.Endpoint) (addrs []netip.AddrPort) {
	for _, e := range endpoints {
		addrs = append(addrs, e.Addr)
	}
	return addrs
}

// checkAvoidance checks what holds under every fault: a process calls only what is offered, and
// never avoids all of it. Without a fault it avoids nothing, and with a witness it has no stale
// endpoint.
func (c *cluster) checkAvoidance(p *process) *violation {
	for _, name := range serviceNames {
		endpoints, ok := c.resolve(p, name)
		if !ok {
			return nil
		}
		usable := nodetest.Usable(p.Node, name)
		if p.witnessed == name && slices.ContainsFunc(endpoints, func(e selkie.Endpoint) bool { return e.Stale }) {
			return violated("services", "%v resolves %s to %v, although only %v have answered", p, name, addrsOf(endpoints), usable)
		}
		fresh := addrsOf(slices.DeleteFunc(endpoints, func(e selkie.Endpoint) bool { return e.Stale }))
		isNoOffer := func(at netip.AddrPort) bool { return !slices.Contains(usable, at) }
		mayAvoid := !c.isCalm.Load() || c.maySuspect.Load()
		if slices.ContainsFunc(fresh, isNoOffer) || (len(fresh) == 0 && len(usable) > 0) || (len(fresh) < len(usable) && !mayAvoid) {
			return violated("services", "%v resolves %s to %v, and knows the usable offers %v", p, name, fresh, usable)
		}
	}
	return nil
}

// checkResolved checks that a process of a settled cluster sends calls to exactly the usable
// offers. Members that are dead for good may stay as stale endpoints of a service that nobody else
// offers.
func (c *cluster) checkResolved(p *process, name string, usable []netip.AddrPort) *violation {
	endpoints, ok := c.resolve(p, name)
	if len(usable) == 0 {
		endpoints = slices.DeleteFunc(endpoints, func(e selkie.Endpoint) bool { return e.Stale })
	}
	if !ok || !slices.Equal(addrsOf(endpoints), usable) {
		return violated("services", "%v resolves %s to %v, want %v; it knows the services: %v", p, name, addrsOf(endpoints), usable, ok)
	}
	return nil
}

// serveWeb gives a process one healthy instance of web, and reports whether its tags had room for
// that.
func (c *cluster) serveWeb(p *process) bool {
	web := selkie.Service{Name: "web", Addr: netip.AddrPortFrom(p.host.addr.Addr(), 8080)}
	err := p.Offer(web)
	if errors.Is(err, swim.ErrTooBig) {
		return false
	}
	c.must(err)
	services := map[string][]selkie.Service{}
	maps.Copy(services, p.offering.services)
	services["web"] = []selkie.Service{web}
	p.offering.services = services
	return !p.offering.isDrained
}

// silentServer checks that a caller leaves a server that it cannot reach, and that it keeps one
// which answers.
func (c *cluster) silentServer() {
	if len(c.hosts) < 3 {
		return
	}
	c.settle()
	order := c.rand.Perm(len(c.hosts))
	if len(order) >= 6 && !c.isLarge() && c.rand.IntN(2) == 0 {
		c.silentMajority(order)
		return
	}
	caller, silent, healthy := c.hosts[order[0]].process, c.hosts[order[1]].process, c.hosts[order[2]].process
	if !c.serveWeb(silent) || !c.serveWeb(healthy) {
		return
	}
	c.eventually(300, c.checkServices)
	cutOff := []*process{caller}
	if c.rand.IntN(2) == 0 {
		cutOff = slices.DeleteFunc(c.running(), func(p *process) bool { return p == silent })
	}
	c.disturb(false, "%v cannot reach %v", cutOff, silent)
	for _, p := range cutOff {
		c.separate(p.host, silent.host, udp|tcp)
	}
	if len(cutOff) == 1 && c.isLarge() && !c.transport.hasUDP() {
		c.outlastBrokenLink(caller, silent, healthy)
		return
	}
	c.eventually(c.periodsToNoticeLink(), func() *violation {
		endpoints, _ := c.resolve(caller, "web")
		if hasEndpointOf(endpoints, silent) || !hasEndpointOf(endpoints, healthy) {
			return violated("services", "%v resolves web to %v, but reaches %v and not %v", caller, addrsOf(endpoints), healthy, silent)
		}
		return nil
	})
}

// periodsToNoticeLink returns how long it can take until one end of a link probes the other, which
// is two rounds of every second probe.
func (c *cluster) periodsToNoticeLink() int { return 4*len(c.hosts) + 10 }

func hasEndpointOf(endpoints []selkie.Endpoint, p *process) bool {
	return slices.ContainsFunc(endpoints, func(e selkie.Endpoint) bool { return e.Member().Addr() == p.host.addr })
}

// outlastBrokenLink checks a single broken link above 40 members over TCP or TLS. Such members probe
// only their partners (rule 12.3), so the caller may never notice it. It must keep the healthy
// server, nobody may be declared down, and it must have both servers once the link has healed.
func (c *cluster) outlastBrokenLink(caller, silent, healthy *process) {
	c.mustStayUp.Store(true)
	defer c.mustStayUp.Store(false)
	for range c.periodsToNoticeLink() {
		c.wait(c.period)
		c.require(c.checkCalls(caller, healthy))
	}
	c.note("", "the link between %v and %v heals", caller, silent)
	c.network.heal()
	c.eventually(c.periodsToNoticeLink(), func() *violation { return c.checkCalls(caller, healthy, silent) })
}

// checkCalls checks that a caller sends calls for web to each of these servers.
func (c *cluster) checkCalls(caller *process, servers ...*process) *violation {
	endpoints, _ := c.resolve(caller, "web")
	for _, server := range servers {
		if !hasEndpointOf(endpoints, server) {
			return violated("services", "%v resolves web to %v, but also reaches %v", caller, addrsOf(endpoints), server)
		}
	}
	return nil
}

// silentMajority cuts a caller and two servers off from all other members, and then withdraws these
// servers in turn. The members that are down must not return as stale endpoints meanwhile.
func (c *cluster) silentMajority(order []int) {
	var members []*process
	for _, i := range order {
		members = append(members, c.hosts[i].process)
	}
	caller, healthy, silent := members[0], members[1:3], members[3:]
	c.withdrawWeb(caller)
	if !c.serveWeb(healthy[0]) || !c.serveWeb(healthy[1]) || !c.serveWeb(silent[0]) {
		return
	}
	c.eventually(300, c.checkServices)
	c.disturb(false, "%v cannot reach %v", members[:3], silent)
	for _, p := range members[:3] {
		for _, other := range silent {
			c.separate(p.host, other.host, udp|tcp)
		}
	}
	c.eventually(300, func() *violation {
		endpoints, _ := c.resolve(caller, "web")
		if nodetest.Count(caller.Node, selkie.Down) < len(silent) || len(endpoints) != len(healthy) {
			return violated("services", "%v resolves web to %v, but reaches only %v", caller, addrsOf(endpoints), healthy)
		}
		return nil
	})

	caller.witnessed = "web"
	for _, p := range healthy {
		c.withdrawWeb(p)
		for range 40 {
			c.wait(c.period / 20)
		}
		c.serveWeb(p)
		c.wait(5 * c.period)
	}
	caller.witnessed = ""
}

func (c *cluster) withdrawWeb(p *process) {
	c.must(p.Withdraw("web"))
	p.offering.services = maps.Clone(p.offering.services)
	delete(p.offering.services, "web")
}
