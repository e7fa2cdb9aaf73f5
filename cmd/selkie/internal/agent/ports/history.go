package ports

import (
	"context"
	"net/netip"
	"slices"
	"time"
)

// A Fault is the reason why callers cannot connect to a server.
type Fault uint8

// These are the faults.
const (
	None         Fault = iota // Callers can connect, or that is not known.
	OnlyLoopback              // The server listens only on loopback.
	OtherAddress              // The server listens only at other addresses than the announced one.
	Stopped                   // The server has listened, and no longer does.
)

// Failure returns the fault as the failure of a service. It is empty for [None].
func (f Fault) Failure() string {
	switch f {
	case OnlyLoopback:
		return "listens only on loopback"
	case OtherAddress:
		return "listens only at another address"
	case Stopped:
		return "no longer listens"
	}
	return ""
}

// restartTime is how long a server may be missing, so that a quick restart causes no gossip.
const restartTime = 1500 * time.Millisecond

// A Server is an instance of a service.
type Server struct {
	Addr netip.AddrPort // Callers connect to this address.
	// HasCheck says that a health check decides when the server has died.
	HasCheck bool
}

// A History has what is known about the port of one server. The zero value knows nothing.
type History struct {
	Fault Fault
	// Elsewhere has the addresses at which TCP sockets listen in vain.
	Elsewhere []netip.Addr
	// HasListened says that the server is known to use TCP at its port. A port at which nothing has
	// ever listened may be forwarded, or belong to a UDP server.
	HasListened bool

	lastServed time.Time // Callers could connect then.
	// isForwarded says that a test connection has reached a server without a listener. It is not
	// repeated until the listeners of the port change.
	isForwarded bool
}

// Next returns the history after a look at the sockets. It finds a fault only if the kernel also
// refuses a connection, because a rule of the firewall may lead to a server.
func (h History) Next(ctx context.Context, s Server, sockets Table, system System) History {
	found := sockets.survey(s.Addr)
	switch {
	case found.hasTCP:
		return History{HasListened: true, lastServed: time.Now()}
	case found.hasUDP:
		return History{HasListened: h.HasListened}
	case h.isForwarded && slices.Equal(found.elsewhere, h.Elsewhere):
		return h
	}
	next := History{Elsewhere: found.elsewhere, HasListened: h.HasListened, lastServed: h.lastServed}
	suspected := h.suspect(s, found.elsewhere)
	if suspected == None {
		return next
	}
	switch system.Connect(ctx, s.Addr) {
	case Refused:
		next.Fault = suspected
		next.HasListened = true
	case Accepted:
		next.HasListened = false
		next.isForwarded = true
	case Unknown:
	}
	return next
}

// suspect returns the fault of a server without a socket for its callers, if they are refused.
func (h History) suspect(s Server, elsewhere []netip.Addr) Fault {
	isBeyondLoopback := func(ip netip.Addr) bool { return !ip.IsLoopback() }
	switch {
	case time.Since(h.lastServed) < restartTime:
		return None
	case len(elsewhere) == 0 && h.Fault != None:
		// A hidden server must not return for the time that its check needs to notice its end.
		return Stopped
	case len(elsewhere) == 0 && h.HasListened && !s.HasCheck:
		return Stopped
	case len(elsewhere) == 0:
		return None
	case s.Addr.Addr().IsLoopback() || slices.ContainsFunc(elsewhere, isBeyondLoopback):
		return OtherAddress
	}
	return OnlyLoopback
}
