//go:build !linux

package localaddr

import (
	"net"
	"net/netip"
)

func interfaces(Detail) ([]Interface, error) {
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
				prefix, _ := subnet.Mask.Size()
				i.add(ip.Unmap(), prefix)
			}
		}
		all = append(all, i)
	}
	return all, nil
}
