package localaddr

import (
	"encoding/binary"
	"maps"
	"net"
	"net/netip"
	"os"
	"slices"
	"syscall"
)

// interfaces asks the kernel for the addresses only once. [net.Interface.Addrs] would fetch those
// of the whole machine again for each interface.
func interfaces(detail Detail) ([]Interface, error) {
	byIndex, err := addressesByIndex()
	if err != nil {
		return nil, err
	}
	if detail == OnlyAddrs {
		return slices.Collect(maps.Values(byIndex)), nil
	}
	links, err := net.Interfaces()
	if err != nil {
		return nil, err
	}
	all := make([]Interface, len(links))
	for i, link := range links {
		all[i] = byIndex[link.Index]
		all[i].Name = link.Name
		all[i].IsUp = link.Flags&net.FlagUp != 0
	}
	return all, nil
}

// addressesByIndex returns the addresses of the machine by the index of their interface.
func addressesByIndex() (map[int]Interface, error) {
	table, err := syscall.NetlinkRIB(syscall.RTM_GETADDR, syscall.AF_UNSPEC)
	if err != nil {
		return nil, os.NewSyscallError("netlink", err)
	}
	messages, err := syscall.ParseNetlinkMessage(table)
	if err != nil {
		return nil, os.NewSyscallError("netlink", err)
	}
	byIndex := make(map[int]Interface, len(messages))
	for _, m := range messages {
		if m.Header.Type != syscall.RTM_NEWADDR || len(m.Data) < syscall.SizeofIfAddrmsg {
			continue
		}
		attributes, err := syscall.ParseNetlinkRouteAttr(&m)
		if err != nil {
			return nil, os.NewSyscallError("netlink", err)
		}
		// The data begins with struct ifaddrmsg of rtnetlink(7).
		prefix := int(m.Data[1])
		index := int(binary.NativeEndian.Uint32(m.Data[4:]))
		if ip := localIP(attributes); ip.IsValid() {
			owner := byIndex[index]
			owner.add(ip, prefix)
			byIndex[index] = owner
		}
	}
	return byIndex, nil
}

// localIP returns this machine's address among the attributes of a message. On a point-to-point
// link that is IFA_LOCAL, and IFA_ADDRESS belongs to the peer.
func localIP(attributes []syscall.NetlinkRouteAttr) netip.Addr {
	var ip netip.Addr
	for _, a := range attributes {
		if a.Attr.Type == syscall.IFA_LOCAL || (a.Attr.Type == syscall.IFA_ADDRESS && !ip.IsValid()) {
			ip, _ = netip.AddrFromSlice(a.Value)
		}
	}
	return ip.Unmap()
}
