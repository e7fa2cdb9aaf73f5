package socktable

import (
	"encoding/binary"
	"net/netip"
	"slices"
)

// This file builds tables from the declarations of the systems' headers, field by field, so that the
// parsers' offsets are checked against something else than themselves. Padding is written out.

// A fixture is a socket as macOS or FreeBSD knows it.
type fixture struct {
	versions          uint8
	local, remote     string
	isListening       bool
	isClosed, isFreed bool
}

const (
	fixtureUser    = 501
	fixtureProcess = 74000
)

// wire returns an address as a union of in_addr_4in6 and in6_addr, and its port in network order.
func wire(text string) (ip [16]byte, port [2]byte) {
	if text == "" {
		return ip, port
	}
	at := netip.MustParseAddrPort(text)
	copy(ip[16-at.Addr().BitLen()/8:], at.Addr().AsSlice())
	binary.BigEndian.PutUint16(port[:], at.Port())
	return ip, port
}

func (f fixture) socketFields() (kind, options, state uint16) {
	const stream, reuseAddr, acceptConn, noFDRef, nonBlocking = 1, 0x4, 0x2, 0x1, 0x100
	if f.isFreed {
		return 0, 0, 0
	}
	options, state = reuseAddr, nonBlocking
	if f.isListening {
		options |= acceptConn
	}
	if f.isClosed {
		state |= noFDRef
	}
	return stream, options, state
}

func encode(value any) []byte {
	data, err := binary.Append(nil, binary.NativeEndian, value)
	if err != nil {
		panic(err)
	}
	return data
}

// xnuInpcb is struct xinpcb_n without its length and kind.
type xnuInpcb struct {
	Inpp                 uint64
	Fport, Lport         [2]byte
	Ppcb, Gencnt         uint64
	Flags, Flow          uint32
	Vflag, TTL, Protocol uint8
	_                    [1]byte
	Faddr, Laddr         [16]byte
	Depend4              [4]byte
	Depend6              [12]byte
	Flowhash, Flags2     uint32
}

// xnuSocket is struct xsocket_n without its length and kind, as it was before macOS 13.
type xnuSocket struct {
	So                                  uint64
	Type                                uint16
	_                                   [2]byte
	Options                             uint32
	Linger, State                       uint16
	Pcb                                 uint64
	Protocol, Family                    uint32
	Qlen, Incqlen, Qlimit, Timeo, Error uint16
	_                                   [2]byte
	Pgid, Oobmark, UID, LastPID, EPID   uint32
}

func xnuRecord(kind uint32, body []byte) []byte {
	record := slices.Concat(encode(uint32(8+len(body))), encode(kind), body)
	return append(record, make([]byte, -len(record)&7)...)
}

// xnuTable returns a table of TCP whose xsocket_n has grown by some bytes.
func xnuTable(growth int, fixtures ...fixture) []byte {
	header := encode([6]uint32{24, uint32(len(fixtures))})
	table := slices.Clone(header)
	for _, f := range fixtures {
		block := xnuInpcb{Vflag: f.versions}
		block.Laddr, block.Lport = wire(f.local)
		block.Faddr, block.Fport = wire(f.remote)
		kind, options, state := f.socketFields()
		socket := xnuSocket{Type: kind, Options: uint32(options), State: state, UID: fixtureUser, LastPID: fixtureProcess}
		table = slices.Concat(table,
			xnuRecord(0x10, encode(block)),
			xnuRecord(0x01, append(encode(socket), make([]byte, growth)...)),
			xnuRecord(0x02, make([]byte, 24)),
			xnuRecord(0x04, make([]byte, 24)),
			xnuRecord(0x08, make([]byte, 128)),
			xnuRecord(0x20, make([]byte, 196)),
		)
	}
	return append(table, header...)
}

// freeBSDInpcb is struct xinpcb, with struct xsocket and struct in_conninfo in place.
type freeBSDInpcb struct {
	Len uint64

	SocketLen, So, Pcb, Oobmark                        uint64
	_                                                  [8]uint64
	Protocol, Family, Qlen, Incqlen, Qlimit, Pgid, UID uint32
	_                                                  [8]uint32
	Type, Options, Linger, State, Timeo, Error         uint16
	Rcv, Snd                                           [9]uint32

	IncFlags, IncLen uint8
	Fibnum           uint16
	Fport, Lport     [2]byte
	Faddr, Laddr     [16]byte
	Zone             uint32
	_                [4]byte

	Gencnt, Ppcb                                         uint64
	_                                                    [4]uint64
	Flow, Flowid, Flowtype, Flags, Flags2, Unused, Cksum uint32
	_                                                    [4]uint32
	Hops                                                 uint16
	TOS, Pad, Vflag, TTL, IPProtocol, MinTTL             uint8
	_                                                    [4]uint8
}

func freeBSDTable(protocol Protocol, fixtures ...fixture) []byte {
	const xtcpcbSize = 744
	header := encode([8]uint64{64, uint64(len(fixtures))})
	table := slices.Clone(header)
	for _, f := range fixtures {
		block := freeBSDInpcb{Vflag: f.versions, UID: fixtureUser}
		block.Len = uint64(binary.Size(block))
		block.Laddr, block.Lport = wire(f.local)
		block.Faddr, block.Fport = wire(f.remote)
		block.Type, block.Options, block.State = f.socketFields()
		record := encode(block)
		if protocol == TCP {
			record = slices.Concat(encode(uint64(xtcpcbSize)), record, make([]byte, xtcpcbSize-8-len(record)))
		}
		table = append(table, record...)
	}
	return append(table, header...)
}
