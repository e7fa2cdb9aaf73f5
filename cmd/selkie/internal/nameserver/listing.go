package nameserver

import (
	"net/netip"
	"slices"
	"sync"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/servicetag"
	"github.com/selkie-go/selkie/internal/status"
)

// A listing has the members and their offers at one moment. It never changes. Its functions serve
// rare questions, and compute their results once.
type listing struct {
	offers map[netip.AddrPort]memberOffers
	ports  portHistory
	self   netip.Addr // This is the address of this member.
	known  status.Status

	offered func() map[string]bool   // It has each NAME and LABEL.NAME that a listed member offers.
	members func() map[string]usable // The keys are the names of the members.
	hosts   func() hosts
}

// memberOffers are the decoded services of a member.
type memberOffers struct {
	member   selkie.Member
	services []selkie.Service
}

// hosts are the IP addresses at which members offer services.
type hosts struct {
	active map[netip.Addr]bool     // An active member offers a service here, usable or not.
	absent map[netip.Addr][]string // These services of other members may be stale endpoints.
}

// newListing decodes only the members that differ from those in the previous listing, which may be
// nil.
func newListing(members []selkie.Member, previous *listing, known status.Status) *listing {
	if previous == nil {
		previous = new(listing)
	}
	l := &listing{
		offers: make(map[netip.AddrPort]memberOffers, len(members)),
		ports:  make(portHistory, len(previous.ports)),
		known:  known,
	}
	for _, m := range members {
		if m.Self {
			l.self = m.Addr().Addr()
		}
		offers := previous.offers[m.Addr()]
		if offers.member != m {
			offers = memberOffers{member: m, services: slices.Collect(m.Services())}
		}
		l.offers[m.Addr()] = offers
		for _, s := range offers.services {
			l.ports.add(s.Name, s.Addr, previous.ports)
		}
	}
	l.offered = sync.OnceValue(l.findOffered)
	l.members = sync.OnceValue(func() map[string]usable { return memberRecords(members) })
	l.hosts = sync.OnceValue(l.findHosts)
	return l
}

func (l *listing) findOffered() map[string]bool {
	offered := make(map[string]bool)
	var names []string
	for _, offers := range l.offers {
		zone, _ := offers.member.Tag("zone")
		for _, s := range offers.services {
			names = servicetag.Selectors(names[:0], s.Name, s.Labels, zone)
			for _, name := range names {
				offered[name] = true
			}
		}
	}
	return offered
}

func (l *listing) findHosts() hosts {
	h := hosts{active: make(map[netip.Addr]bool), absent: make(map[netip.Addr][]string)}
	for _, offers := range l.offers {
		for _, s := range offers.services {
			if ip := s.Addr.Addr(); offers.member.State.Active() {
				h.active[ip] = true
			} else {
				h.absent[ip] = append(h.absent[ip], s.Name)
			}
		}
	}
	return h
}
