package faults

import (
	"errors"
	"maps"
	"net/netip"
	"slices"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/servicetag"
	"github.com/selkie-go/selkie/swim"
)

var serviceNames = []string{"web", "db"}

// offering is what a process has announced without an error.
type offering struct {
	services  map[string][]selkie.Service // the instances, by name
	isDrained bool
}

// changeServices offers, withdraws, drains and resumes in quick succession, and writes tags back
// meanwhile. It also changes the instances of a service, and drains or resumes that service alone
// in the way that the agent does.
func (c *cluster) changeServices() {
	for range pick(c.rand, 1, 3, 20) {
		p, name := c.anyProcess(), pick(c.rand, serviceNames...)
		next := offering{map[string][]selkie.Service{}, p.offering.isDrained}
		maps.Copy(next.services, p.offering.services)
		var err error
		switch c.rand.IntN(10) {
		case 0:
			delete(next.services, name)
			err = p.Withdraw(name)
		case 1:
			next.isDrained, err = true, p.Drain(pick(c.rand, "", "deploy"))
		case 2:
			next.isDrained, err = false, p.Resume()
		case 3:
			err = p.SetTags(maps.Collect(p.Self().Tags()))
		case 4, 5:
			next.services[name] = c.drawInstances(p, name, pick(c.rand, 2, 3, 12, 100))
			err = p.SetServices(next.instances())
		case 6, 7:
			next.services[name] = withFailure(next.services[name], pick(c.rand, "", servicetag.DrainFailure("deploy")))
			err = p.SetServices(next.instances())
		default:
			next.services[name] = c.drawInstances(p, name, 1)
			err = p.Offer(next.services[name][0])
		}
		c.note("services", "%v announces %v: %v", p, next, err)
		if err == nil {
			p.offering = next
		} else if !errors.Is(err, swim.ErrTooBig) || len(p.tag) < 1000 {
			c.fail("services", "%v cannot announce %v: %v", p, next, err)
		}
	}
}

func (o offering) instances() []selkie.Service {
	return slices.Concat(slices.Collect(maps.Values(o.services))...)
}

func (c *cluster) drawInstances(p *process, name string, count int) (all []selkie.Service) {
	if !c.hasStreams() {
		count = min(count, 3) // large tags do not reach a member without streams
	}
	for _, offset := range c.rand.Perm(count + 1)[:count] {
		at := netip.AddrPortFrom(p.host.addr.Addr(), uint16(8080+offset))
		all = append(all, selkie.Service{Name: name, Addr: at, Failure: pick(c.rand, "", "", "status 503")})
	}
	return all
}

func withFailure(instances []selkie.Service, failure string) (all []selkie.Service) {
	for _, s := range instances {
		s.Failure = failure
		all = append(all, s)
	}
	return all
}

// checkServices checks that all processes have the endpoints that follow from the announcements.
func (c *cluster) checkServices() *violation {
	for _, name := range serviceNames {
		var usable []netip.AddrPort
		for _, q := range c.running() {
			instances := q.offering.services[name]
			if len(instances) == 0 || q.offering.isDrained {
				continue
			}
			for _, s := range instances {
				if s.Failure == "" {
					usable = append(usable, s.Addr)
				}
			}
		}
		slices.SortFunc(usable, netip.AddrPort.Compare)
		for _, p := range c.running() {
			if got := nodetest.Usable(p.Node, name); !slices.Equal(got, usable) {
				return violated("services", "%v has the endpoints %v of %s, want %v", p, got, name, usable)
			}
			if v := c.checkResolved(p, name, usable); v != nil {
				return v
			}
		}
	}
	return nil
}
