package nameserver

import (
	"net/netip"
	"strconv"
)

// A portHistory remembers whether a service has had more than one port at an IP.
//
// HAProxy gives the address of a target to only one SRV record of an answer, which may even be a
// record that it is about to drop. So endpoints that share an IP, at the same time or one after
// another, need different targets. Other targets have no port in their name, because Prometheus
// identifies its time series by them.
type portHistory map[serviceHost]uint16

type serviceHost struct {
	service string
	ip      netip.Addr
}

// severalPorts is not a valid port.
const severalPorts = 0

// add notes an offer. before is the history of the previous listing, whose other entries are
// dropped.
func (h portHistory) add(service string, at netip.AddrPort, before portHistory) {
	key := serviceHost{service, at.Addr()}
	port, ok := h[key]
	if !ok {
		port, ok = before[key]
	}
	h[key] = at.Port()
	if ok && port != at.Port() {
		h[key] = severalPorts
	}
}

// has reports whether the history accounts for an endpoint.
func (h portHistory) has(service string, at netip.AddrPort) bool {
	port, ok := h[serviceHost{service, at.Addr()}]
	return ok && (port == at.Port() || port == severalPorts)
}

// label returns the first label of an endpoint's target.
func (h portHistory) label(service string, at netip.AddrPort) string {
	if h[serviceHost{service, at.Addr()}] == severalPorts {
		return hostLabel(at.Addr()) + portSeparator + strconv.Itoa(int(at.Port()))
	}
	return hostLabel(at.Addr())
}
