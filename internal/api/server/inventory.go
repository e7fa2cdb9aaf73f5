package server

import (
	"net/netip"
	"slices"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/internal/api/describe"
	"github.com/selkie-go/selkie/internal/insight"
	"github.com/selkie-go/selkie/internal/servicetag"
)

// An inventory has the members and all their offers at one moment. It never changes, so the web UI,
// the metrics and the programs that poll the services share it until the cluster does.
type inventory struct {
	members  []selkie.Member
	offers   []client.Service // They are sorted by service, and marked by [describe.Resolved].
	unmarked []client.Service
	zones    map[netip.AddrPort]string

	// The inventory was made from these.
	version insight.EndpointsVersion
	meant   []selkie.Service
}

// inventory returns the current inventory.
func (s *Server) inventory() *inventory {
	version := s.insight.EndpointsVersion() // Ask first, so that the members are at least as recent.
	meant := s.meantServices()
	latest := s.latestInventory.Load()
	if latest != nil && version.Matches(latest.version) && slices.Equal(latest.meant, meant) {
		return latest
	}
	inv := s.newInventory(slices.Collect(s.node.Members()), meant)
	inv.version = version
	s.latestInventory.Store(inv)
	return inv
}

func (s *Server) newInventory(members []selkie.Member, meant []selkie.Service) *inventory {
	inv := &inventory{members: members, zones: make(map[netip.AddrPort]string), meant: meant}
	offers := describe.Services(slices.Values(members), meant)
	sets := make(map[string]selkie.EndpointSet)
	for _, name := range namesOf(offers) {
		if set, err := describe.ResolveNow(s.node, name); err == nil {
			sets[name] = set
		}
	}
	inv.unmarked = offers
	inv.offers = describe.Resolved(s.insight, slices.Clone(offers), sets)
	for _, m := range members {
		if zone := describe.Zone(m); zone != "" {
			inv.zones[m.Addr()] = zone
		}
	}
	return inv
}

// selected returns the offers that NAME or LABEL.NAME selects, not yet marked by
// [describe.Resolved].
func (inv *inventory) selected(name string) []client.Service {
	service := servicetag.ServiceOf(name)
	offers := []client.Service{}
	for _, o := range inv.unmarked {
		if o.Name == service && slices.Contains(inv.selectorsOf(o), name) {
			offers = append(offers, o)
		}
	}
	return offers
}

// selectorsOf returns the names under which callers find an offer.
func (inv *inventory) selectorsOf(o client.Service) []string {
	return servicetag.Selectors(nil, o.Name, o.Labels, inv.zones[o.MemberAddr])
}
