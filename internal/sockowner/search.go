package sockowner

import (
	"net/netip"

	"github.com/selkie-go/selkie/internal/socktable"
)

// This file says which row of a table answers a question.

// A rank orders the sockets of one port. The kernel delivers to the highest.
type rank uint8

const (
	unrelated rank = iota
	dualStack      // The socket is bound to ::, and the address is one of IPv4.
	wildcard
	specific
	connected
)

// A search ranks the sockets of one port.
type search struct {
	port   uint16
	rankOf func(socktable.Socket) rank
}

// connectionAt searches for the socket at an address that is connected to a peer.
func connectionAt(at, peer netip.AddrPort) search {
	at, peer = plain(at), plain(peer)
	return search{at.Port(), func(s socktable.Socket) rank {
		if s.Local == at && s.Remote == peer {
			return connected
		}
		return unrelated
	}}
}

// listenerAt searches for the listener that gets the connections to an address. The connections
// that it has accepted have the same local address, and do not count.
func listenerAt(at netip.AddrPort) search {
	return search{at.Port(), func(s socktable.Socket) rank {
		if !s.IsListening {
			return unrelated
		}
		return rankOfBinding(s, plain(at).Addr())
	}}
}

// receiverAt searches for the UDP socket that gets the datagrams from a peer to an address.
func receiverAt(at, peer netip.AddrPort) search {
	return search{at.Port(), func(s socktable.Socket) rank {
		if s.Remote.IsValid() {
			return connectionAt(at, peer).rankOf(s)
		}
		return rankOfBinding(s, plain(at).Addr())
	}}
}

// rankOfBinding returns the rank of a socket that is not connected, for what is sent to an address.
func rankOfBinding(s socktable.Socket, to netip.Addr) rank {
	bound := s.Local.Addr()
	switch {
	case !socktable.Serves(bound, s.IsV6Only, to):
		return unrelated
	case bound == to:
		return specific
	case bound.Is4() == to.Is4():
		return wildcard
	}
	return dualStack
}

// plain returns an address in the form that the tables have.
func plain(a netip.AddrPort) netip.AddrPort {
	return netip.AddrPortFrom(a.Addr().Unmap().WithZone(""), a.Port())
}
