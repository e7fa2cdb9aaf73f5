package nameserver

import (
	"net/netip"
	"slices"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/api/describe"
)

// recordsOf returns the records of a service for each type of query.
func recordsOf(endpoints []selkie.Endpoint) usable {
	return usable{
		endpoints: records(endpoints, func(at netip.AddrPort) (netip.AddrPort, bool) { return at, true }),
		v4:        records(endpoints, func(at netip.AddrPort) (netip.Addr, bool) { return at.Addr(), at.Addr().Is4() }),
		v6:        records(endpoints, func(at netip.AddrPort) (netip.Addr, bool) { return at.Addr(), at.Addr().Is6() }),
		isStale:   slices.ContainsFunc(endpoints, describe.IsLastKnown),
	}
}

func recordsOfHost(ip netip.Addr) usable {
	if ip.Is4() {
		return usable{v4: []netip.Addr{ip}}
	}
	return usable{v6: []netip.Addr{ip}}
}

// records returns the distinct records of some endpoints, in random order. Endpoints share a record
// if two members offer the same one, or if they have the same IP.
func records[T comparable](endpoints []selkie.Endpoint, recordOf func(netip.AddrPort) (T, bool)) []T {
	var all []T
	seen := make(map[T]bool)
	for _, e := range endpoints {
		if record, ok := recordOf(e.Addr); ok && !seen[record] {
			seen[record] = true
			all = append(all, record)
		}
	}
	return shuffled(all)
}
