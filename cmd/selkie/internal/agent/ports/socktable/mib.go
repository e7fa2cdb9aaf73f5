package socktable

import (
	"encoding/binary"
	"net/netip"
)

// This file parses what GetExtendedTcpTable and GetExtendedUdpTable of Windows return: a count, and
// then rows of one size.

const (
	mibCountSize = 4
	mibListening = 2 // This is MIB_TCP_STATE_LISTEN.
)

// A mibLayout has the sizes and the offsets of one type of row.
type mibLayout struct {
	size, ipSize       int
	localIP, localPort int

	// Only rows of TCP have the remaining fields.
	isTCP                       bool
	state, remoteIP, remotePort int
}

// These are MIB_TCPROW_OWNER_PID, MIB_TCP6ROW_OWNER_PID, MIB_UDPROW_OWNER_PID and
// MIB_UDP6ROW_OWNER_PID.
var (
	mibTCP4 = mibLayout{
		size: 24, ipSize: 4, localIP: 4, localPort: 8,
		isTCP: true, state: 0, remoteIP: 12, remotePort: 16,
	}
	mibTCP6 = mibLayout{
		size: 56, ipSize: 16, localIP: 0, localPort: 20,
		isTCP: true, state: 48, remoteIP: 24, remotePort: 44,
	}
	mibUDP4 = mibLayout{size: 12, ipSize: 4, localIP: 0, localPort: 4}
	mibUDP6 = mibLayout{size: 28, ipSize: 16, localIP: 0, localPort: 20}
)

// parse returns the sockets of a table, which unused bytes may follow.
func (l mibLayout) parse(table []byte) ([]Socket, error) {
	if len(table) < mibCountSize {
		return nil, errLayout
	}
	count := binary.LittleEndian.Uint32(table)
	rows := table[mibCountSize:]
	if uint64(count) > uint64(len(rows)/l.size) {
		return nil, errLayout
	}
	sockets := make([]Socket, count)
	for i := range sockets {
		sockets[i] = l.decode(rows[i*l.size:])
	}
	return sockets, nil
}

func (l mibLayout) decode(row []byte) Socket {
	s := Socket{Local: l.addr(row[l.localIP:], row[l.localPort:])}
	if !l.isTCP {
		return s
	}
	s.IsListening = binary.LittleEndian.Uint32(row[l.state:]) == mibListening
	if !s.IsListening { // The remote address of a listener has no meaning, and need not be zero.
		s.Remote = l.addr(row[l.remoteIP:], row[l.remotePort:])
	}
	return s
}

func (l mibLayout) addr(ip, port []byte) netip.AddrPort {
	addr, _ := netip.AddrFromSlice(ip[:l.ipSize]) // The size is that of an address.
	return netip.AddrPortFrom(addr.Unmap(), binary.BigEndian.Uint16(port))
}
