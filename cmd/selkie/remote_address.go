package main

import (
	"context"
	"net/netip"
	"slices"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/internal/localaddr"
)

// checkAddress returns an error unless the agent is the one that an address of this machine stands
// for. A socket is named only after the port, which several agents can use on different IP
// addresses.
func (r *remote) checkAddress(ctx context.Context, named netip.AddrPort) error {
	ctx, cancel := withTimeout(ctx, answerTime)
	defer cancel()
	members, err := r.Members(ctx)
	if err != nil {
		return r.explain(ctx, err)
	}
	var self netip.AddrPort
	if i := slices.IndexFunc(members, func(m selkie.Member) bool { return m.Self }); i >= 0 {
		self = members[i].Addr()
	}
	isOther := slices.ContainsFunc(members, func(m selkie.Member) bool { return !m.Self && m.State.Active() && m.Addr() == named })
	if !isOther && standsFor(named.Addr(), self.Addr(), localaddr.This().Has) {
		return nil
	}
	return exit.Errorf(exit.Unreachable, "the agent at %v is the member at %v, not %v: give --admin the socket or URL of the agent that you mean",
		r.name, self, named)
}

// standsFor reports whether an IP address of this machine can mean the agent that advertises
// another one.
func standsFor(named, advertised netip.Addr, isLocal func(netip.Addr) bool) bool {
	isLocalhost := func(ip netip.Addr) bool {
		return ip == netip.IPv6Loopback() || ip == netip.AddrFrom4([4]byte{127, 0, 0, 1})
	}
	switch {
	case named.WithZone("") == advertised.WithZone("") || named.IsUnspecified():
		return true
	case isLocalhost(named):
		return isLocalhost(advertised) || !advertised.IsLoopback()
	default:
		return !named.IsLoopback() && !isLocal(advertised) // the agent is behind NAT
	}
}
