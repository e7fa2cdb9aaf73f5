package chaos

import (
	"errors"
	"maps"
	"net/netip"
	"slices"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/swim"
)

var serviceNames = []string{"web", "db"}

// offering is what a process has announced without an error.
type offering struct {
	services  map[string]selkie.Service
	isDrained bool
}

// changeServices offers, withdraws, drains and resumes in quick succession, and writes tags back meanwhile.
func (c *cluster) changeServices() {
	for range pick(c.rand, 1, 3, 20) {
		p, name := c.anyProcess(), pick(c.rand, serviceNames...)
		next := offering{map[string]selkie.Service{}, p.offering.isDrained}
		maps.Copy(next.services, p.offering.services)
		var err error
		switch c.rand.IntN(7) {
		case 0:
			delete(next.services, name)
			err = p.Withdraw(name)
		case 1:
			next.isDrained, err = true, p.Drain(pick(c.rand, "", "deploy"))
		case 2:
			next.isDrained, err = false, p.Resume()
		case 3:
			err = p.SetTags(maps.Collect(p.Self().Tags()))
		default:
			at := netip.AddrPortFrom(p.host.addr.Addr(), pick[uint16](c.rand, 80, 8080))
			next.services[name] = selkie.Service{Name: name, Addr: at, Failure: pick(c.rand, "", "", "status 503")}
			err = p.Offer(next.services[name])
		}
		c.note("services", "%v announces %v: %v", p, next, err)
		if err == nil {
			p.offering = next
		} else if !errors.Is(err, swim.ErrTooBig) || len(p.tag) < 1000 {
			c.fail("services", "%v cannot announce %v: %v", p, next, err)
		}
	}
}

// checkServices checks that all processes have the endpoints and owners that follow from the announcements.
func (c *cluster) checkServices() *violation {
	for _, name := range serviceNames {
		var usable []netip.AddrPort
		var owning []string
		for _, q := range c.running() {
			if s, ok := q.offering.services[name]; ok && !q.offering.isDrained {
				if owning = append(owning, q.host.name); s.Failure == "" {
					usable = append(usable, s.Addr)
				}
			}
		}
		slices.SortFunc(usable, netip.AddrPort.Compare)
		slices.Sort(owning)
		first := ownersAt(c.running()[0], name)
		for _, p := range c.running() {
			if got := p.Endpoints(name); !slices.EqualFunc(got, usable, func(e selkie.Endpoint, at netip.AddrPort) bool { return e.Addr == at }) {
				return violated("services", "%v has the endpoints %v of %s, want %v", p, got, name, usable)
			}
			if got := ownersAt(p, name); !slices.Equal(got, first) || !slices.Equal(slices.Sorted(slices.Values(got)), owning) {
				return violated("services", "%v has the owners %v of %s, another one %v, want %v in one order", p, got, name, first, owning)
			}
		}
	}
	return nil
}

func ownersAt(p *process, service string) (names []string) {
	for _, m := range p.OwnersOf(service, "key", 100) {
		names = append(names, m.Name())
	}
	return names
}
