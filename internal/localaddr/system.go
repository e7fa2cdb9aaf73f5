package localaddr

import (
	"context"
	"errors"
	"net"
	"net/netip"
)

// This returns the machine on which the process runs.
func This() Machine { return Machine{Interfaces: interfaces, Lookup: lookup, IsListed: isListed} }

func lookup(ctx context.Context, host string) ([]netip.Addr, error) {
	return net.DefaultResolver.LookupNetIP(ctx, "ip", host)
}

// isListed asks a resolver that reaches no name server, and so has only the hosts file.
func isListed(ctx context.Context, host string) bool {
	offline := net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) { return nil, errors.ErrUnsupported }}
	_, err := offline.LookupNetIP(ctx, "ip", host)
	return err == nil
}
