package catalog

import (
	"net/netip"
	"slices"
)

// A Fence applies rule E7 to the offers of one service. The zero value admits all offers.
type Fence struct {
	token   uint64           // This is the highest token that the node has seen for the service.
	holders []netip.AddrPort // These members offer that token, and their servers probably run.
}

// Fence returns the fence of a service, given its highest token and the members that offer it.
func (j Judgement) Fence(token uint64, offering []Member) Fence {
	f := Fence{token: token}
	for _, m := range offering {
		if m.isUsable() || j.restarting[m.Addr] {
			f.holders = append(f.holders, m.Addr)
		}
	}
	return f
}

// WithStale returns the fence after an offer has been kept as a stale endpoint. A holder that stays
// by rule E6 still hides its standbys, which were not among the last known endpoints.
func (f Fence) WithStale(member netip.AddrPort, token uint64) Fence {
	if token != 0 && token == f.token {
		f.holders = append(slices.Clip(f.holders), member)
	}
	return f
}

// IsOpen reports whether the fence admits all offers, because the service follows no lease.
func (f Fence) IsOpen() bool { return f.token == 0 }

// An Admission is the verdict of a [Fence] on one offer.
type Admission uint8

// Only an admitted offer can be an endpoint.
const (
	Admitted   Admission = iota
	Superseded           // The offer's lease has had a later holder.
	Standby              // The offer has no token, and another member holds the lease.
)

// Judge returns the verdict on a member's offer with a token, which may be zero.
func (f Fence) Judge(member netip.AddrPort, token uint64) Admission {
	switch {
	case token != 0 && token < f.token:
		return Superseded
	case token == 0 && len(f.holders) > 0 && !slices.Contains(f.holders, member):
		return Standby
	}
	return Admitted
}
