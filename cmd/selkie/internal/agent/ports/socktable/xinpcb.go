package socktable

import "encoding/binary"

// This file parses the sysctls net.inet.tcp.pcblist and net.inet.udp.pcblist of FreeBSD. The layouts
// are those of sys/netinet/in_pcb.h and sys/sys/socketvar.h since FreeBSD 12.
//
// A struct xinpgen opens and closes a table. In between, each socket has one record, which begins
// with its length. That is a struct xinpcb for UDP, and a struct xtcpcb for TCP, whose length is
// followed by a struct xinpcb.

const (
	freeBSDHeaderSize = 64 // This is the size of struct xinpgen.
	freeBSDLengthSize = 8
)

// These constants describe struct xinpcb, which has its struct xsocket at offset 8.
const (
	freeBSDType       = 164
	freeBSDOptions    = 166
	freeBSDState      = 170
	freeBSDRemotePort = 252
	freeBSDLocalPort  = 254
	freeBSDRemoteIP   = 256
	freeBSDLocalIP    = 272
	freeBSDVersions   = 392
	freeBSDBlockSize  = 400
)

// parseFreeBSD returns the sockets of the table of a protocol.
func parseFreeBSD(table []byte, protocol Protocol) ([]Socket, error) {
	order := binary.NativeEndian
	if len(table) < freeBSDHeaderSize || order.Uint64(table) != freeBSDHeaderSize {
		return nil, errLayout
	}
	var start uint64
	if protocol == TCP {
		start = freeBSDLengthSize
	}
	var sockets []Socket
	for rest := table[freeBSDHeaderSize:]; len(rest) > freeBSDHeaderSize; {
		size := order.Uint64(rest)
		if size < start+freeBSDBlockSize || size > uint64(len(rest)) {
			return nil, errLayout
		}
		if socket, isHeld := decodeFreeBSD(rest[start:size]).socket(); isHeld {
			sockets = append(sockets, socket)
		}
		rest = rest[size:]
	}
	return sockets, nil
}

func decodeFreeBSD(block []byte) inpcb {
	order := binary.NativeEndian
	return inpcb{
		versions:   block[freeBSDVersions],
		localIP:    [16]byte(block[freeBSDLocalIP:]),
		remoteIP:   [16]byte(block[freeBSDRemoteIP:]),
		localPort:  [2]byte(block[freeBSDLocalPort:]),
		remotePort: [2]byte(block[freeBSDRemotePort:]),
		socketType: order.Uint16(block[freeBSDType:]),
		options:    order.Uint16(block[freeBSDOptions:]),
		state:      order.Uint16(block[freeBSDState:]),
	}
}
