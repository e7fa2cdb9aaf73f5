package localaddr

import (
	"context"
	"errors"
	"net"
	"net/netip"
)

// This returns the machine on which the process runs.
func This() Machine { return Machine{Interfaces: interfaces, Lookup: lookup, IsListed: isListed} }

func interfaces() ([]Interface, error) {
	system, err := net.Interfaces()
	if err != nil {
		return nil, err
	}
	var all []Interface
	for _, s := range system {
		addrs, err := s.Addrs()
		if err != nil {
			return nil, err
		}
		i := Interface{Name: s.Name, IsUp: s.Flags&net.FlagUp != 0}
		for _, a := range addrs {
			if subnet, ok := a.(*net.IPNet); ok {
				ip, _ := netip.AddrFromSlice(subnet.IP)
				i.Addrs = append(i.Addrs, ip.Unmap())
				if ones, bits := subnet.Mask.Size(); ones == bits {
					i.Floating = append(i.Floating, ip.Unmap())
				}
			}
		}
		all = append(all, i)
	}
	return all, nil
}

func lookup(ctx context.Context, host string) ([]netip.Addr, error) {
	return net.DefaultResolver.LookupNetIP(ctx, "ip", host)
}

// isListed asks a resolver that reaches no name server, and so has only the hosts file.
func isListed(ctx context.Context, host string) bool {
	offline := net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) { return nil, errors.ErrUnsupported }}
	_, err := offline.LookupNetIP(ctx, "ip", host)
	return err == nil
}
