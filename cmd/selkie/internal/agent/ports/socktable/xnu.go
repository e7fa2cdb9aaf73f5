package socktable

import (
	"encoding/binary"
	"slices"
)

// This file parses the sysctls net.inet.tcp.pcblist_n and net.inet.udp.pcblist_n of macOS. The
// layouts are those of bsd/netinet/in_pcb.h and bsd/sys/socketvar.h in Apple's kernel, XNU.
//
// A struct xinpgen opens and closes a table. In between, each socket has several records, which
// begin with their length and kind and are padded to 8 bytes. Releases have made records longer and
// added kinds, so no length is assumed.

const (
	xnuHeaderSize = 24 // This is the size of struct xinpgen.
	xnuKindOffset = 4
	xnuAlignment  = 8
)

// These constants describe struct xinpcb_n, which is the first record of a socket.
const (
	xnuBlockKind  = 0x10 // This is XSO_INPCB.
	xnuRemotePort = 16
	xnuLocalPort  = 18
	xnuVersions   = 44
	xnuRemoteIP   = 48
	xnuLocalIP    = 64
	xnuBlockEnd   = 80 // The fields from here on are not read.
)

// These constants describe struct xsocket_n.
const (
	xnuSocketKind = 0x1 // This is XSO_SOCKET.
	xnuType       = 16
	xnuOptions    = 20
	xnuState      = 26
	xnuProcess    = 68
	xnuSocketEnd  = 72 // The fields from here on are not read.
)

// parseXNU returns the sockets of a table of either protocol.
func parseXNU(table []byte) ([]Socket, error) {
	order := binary.NativeEndian
	if len(table) < xnuHeaderSize || order.Uint32(table) != xnuHeaderSize {
		return nil, errLayout
	}
	var sockets []Socket
	var block []byte // block is the xinpcb_n that waits for its xsocket_n.
	for rest := table[xnuHeaderSize:]; len(rest) > xnuHeaderSize; {
		size := (uint64(order.Uint32(rest)) + xnuAlignment - 1) &^ (xnuAlignment - 1)
		if size == 0 || size > uint64(len(rest)) {
			return nil, errLayout
		}
		record := rest[:size]
		rest = rest[size:]
		switch order.Uint32(record[xnuKindOffset:]) {
		case xnuBlockKind:
			block = record
		case xnuSocketKind:
			if len(block) < xnuBlockEnd || len(record) < xnuSocketEnd {
				continue
			}
			if socket, isHeld := decodeXNU(block, record).socket(); isHeld {
				sockets = append(sockets, socket)
			}
			block = nil
		}
	}
	return sockets, nil
}

func decodeXNU(block, socket []byte) inpcb {
	order := binary.NativeEndian
	return inpcb{
		versions:   block[xnuVersions],
		localIP:    [16]byte(block[xnuLocalIP:]),
		remoteIP:   [16]byte(block[xnuRemoteIP:]),
		localPort:  [2]byte(block[xnuLocalPort:]),
		remotePort: [2]byte(block[xnuRemotePort:]),
		socketType: order.Uint16(socket[xnuType:]),
		options:    uint16(order.Uint32(socket[xnuOptions:])),
		state:      order.Uint16(socket[xnuState:]),
		process:    order.Uint32(socket[xnuProcess:]),
	}
}

// hasOtherProcess reports whether a table of macOS shows a socket of another process than ours.
func hasOtherProcess(sockets []Socket, ours uint32) bool {
	return slices.ContainsFunc(sockets, func(s Socket) bool { return s.Process != 0 && s.Process != ours })
}
