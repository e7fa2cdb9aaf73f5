package link

import (
	"context"
	"net/netip"
)

// A Refuser is a transport that can check whether a process receives datagrams.
// Refused sends a datagram from a socket of its own. It reports whether the machine answers, before
// the context ends, that no process listens there.
type Refuser interface {
	Refused(ctx context.Context, b []byte, to netip.AddrPort) bool
}
