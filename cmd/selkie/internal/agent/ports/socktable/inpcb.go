package socktable

import (
	"encoding/binary"
	"net/netip"
)

// This file decodes what the tables of macOS and FreeBSD have in common.

// These bits have the same values on both systems.
const (
	flagIPv4     = 0x1 // This is INP_IPV4 in inp_vflag.
	flagIPv6     = 0x2 // This is INP_IPV6 in inp_vflag.
	optionListen = 0x2 // This is SO_ACCEPTCONN in so_options.
	stateClosed  = 0x1 // This is SS_NOFDREF in so_state.
)

// An inpcb has the fields of a protocol control block and of its socket.
type inpcb struct {
	versions              uint8 // This is inp_vflag.
	localIP, remoteIP     [16]byte
	localPort, remotePort [2]byte

	socketType uint16 // This is so_type, which is zero if the block has outlived its socket.
	options    uint16
	state      uint16
	process    uint32
}

// socket returns the block as a row. It reports false if no process holds the socket, as after its
// close or before its accept.
func (p inpcb) socket() (Socket, bool) {
	if p.socketType == 0 || p.state&stateClosed != 0 || p.versions&(flagIPv4|flagIPv6) == 0 {
		return Socket{}, false
	}
	s := Socket{
		Local:       p.addr(p.localIP, p.localPort),
		IsListening: p.options&optionListen != 0,
		IsV6Only:    p.versions&flagIPv4 == 0,
		Process:     p.process,
	}
	if p.remotePort != [2]byte{} {
		s.Remote = p.addr(p.remoteIP, p.remotePort)
	}
	return s, true
}

// addr decodes an address. The flags tell its version, and the family of the socket does not: a
// socket of IPv6 that talks to IPv4 has only the flag of IPv4, and a dual-stack wildcard has both.
func (p inpcb) addr(ip [16]byte, port [2]byte) netip.AddrPort {
	addr := netip.AddrFrom16(ip).Unmap()
	if p.versions&flagIPv6 == 0 {
		addr = netip.AddrFrom4([4]byte(ip[12:]))
	}
	return netip.AddrPortFrom(addr, binary.BigEndian.Uint16(port[:]))
}
