package ports

import (
	"net/netip"
	"time"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// routeTypeOffset is the place of rtm_type in the rtmsg of rtnetlink(7).
const routeTypeOffset = 7

// isLocal reports whether the kernel is known to keep what is sent to an address. The interfaces do
// not tell that, because a whole subnet can be local. Neither does binding to the address, which
// ip_nonlocal_bind permits for any.
func isLocal(ip netip.Addr) bool {
	conn, err := netlink.Dial(unix.NETLINK_ROUTE, nil)
	if err != nil {
		return false
	}
	defer conn.Close()
	if conn.SetDeadline(time.Now().Add(queryTimeout)) != nil {
		return false
	}
	destination, err := netlink.MarshalAttributes([]netlink.Attribute{{Type: unix.RTA_DST, Data: ip.AsSlice()}})
	if err != nil {
		return false
	}
	request := make([]byte, unix.SizeofRtMsg, unix.SizeofRtMsg+len(destination))
	request[0] = unix.AF_INET6
	if ip.Is4() {
		request[0] = unix.AF_INET
	}
	request[1] = byte(ip.BitLen())
	answers, err := conn.Execute(netlink.Message{
		Header: netlink.Header{Type: unix.RTM_GETROUTE, Flags: netlink.Request},
		Data:   append(request, destination...),
	})
	if err != nil || len(answers) != 1 || len(answers[0].Data) < unix.SizeofRtMsg {
		return false
	}
	return answers[0].Data[routeTypeOffset] == unix.RTN_LOCAL
}
