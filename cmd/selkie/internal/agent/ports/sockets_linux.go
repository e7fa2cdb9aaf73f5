package ports

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"time"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// These constants are those of sock_diag(7). Unlike /proc/net/tcp, that interface can leave out the
// connections, of which a busy server has very many.
const (
	stateUnconnected = 7  // This is TCP_CLOSE, the state of a UDP server.
	stateListening   = 10 // This is TCP_LISTEN.

	requestSize  = 56 // This is the size of inet_diag_req_v2.
	statesOffset = 4

	answerSize    = 72 // This is the size of inet_diag_msg, which attributes follow.
	portOffset    = 4
	addressOffset = 8

	attributeV6Only = 11 // This is INET_DIAG_SKV6ONLY.
)

// queryTimeout limits the wait for an emulated kernel that takes a request and never answers.
const queryTimeout = 2 * time.Second

// Sockets implements [System].
func (Kernel) Sockets(wanted map[uint16]bool) (Table, error) {
	conn, err := netlink.Dial(unix.NETLINK_SOCK_DIAG, nil)
	if err != nil {
		return nil, fmt.Errorf("opening sock_diag: %w", err)
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(queryTimeout)); err != nil {
		return nil, fmt.Errorf("opening sock_diag: %w", err)
	}
	table := make(Table)
	for _, q := range []query{
		{unix.AF_INET, unix.IPPROTO_TCP, stateListening},
		{unix.AF_INET6, unix.IPPROTO_TCP, stateListening},
		{unix.AF_INET, unix.IPPROTO_UDP, stateUnconnected},
		{unix.AF_INET6, unix.IPPROTO_UDP, stateUnconnected},
	} {
		if err := q.collect(conn, wanted, table); err != nil {
			return nil, fmt.Errorf("asking sock_diag: %w", err)
		}
	}
	return table, nil
}

// A query selects the sockets of one family and protocol that have a state.
type query struct{ family, protocol, state uint8 }

// collect adds the query's sockets at the wanted ports to a table.
func (q query) collect(conn *netlink.Conn, wanted map[uint16]bool, table Table) error {
	request := make([]byte, requestSize)
	request[0] = q.family
	request[1] = q.protocol
	binary.NativeEndian.PutUint32(request[statesOffset:], 1<<q.state)
	header := netlink.Header{Type: unix.SOCK_DIAG_BY_FAMILY, Flags: netlink.Request | netlink.Dump}
	answers, err := conn.Execute(netlink.Message{Header: header, Data: request})
	if err != nil {
		return err
	}
	for _, answer := range answers {
		if answer.Header.Type != unix.SOCK_DIAG_BY_FAMILY {
			continue
		}
		if len(answer.Data) < answerSize {
			return fmt.Errorf("an answer has only %d bytes", len(answer.Data))
		}
		port := binary.BigEndian.Uint16(answer.Data[portOffset:])
		if !wanted[port] {
			continue
		}
		socket, err := q.decode(answer.Data)
		if err != nil {
			return err
		}
		table[port] = append(table[port], socket)
	}
	return nil
}

// decode reads an answer of at least answerSize bytes.
func (q query) decode(answer []byte) (Socket, error) {
	socket := Socket{IsUDP: q.protocol == unix.IPPROTO_UDP}
	if q.family == unix.AF_INET {
		socket.IP = netip.AddrFrom4([4]byte(answer[addressOffset:]))
		return socket, nil
	}
	socket.IP = netip.AddrFrom16([16]byte(answer[addressOffset:])).Unmap()
	attributes, err := netlink.NewAttributeDecoder(answer[answerSize:])
	if err != nil {
		return Socket{}, err
	}
	for attributes.Next() {
		if attributes.Type() == attributeV6Only {
			socket.IsV6Only = attributes.Uint8() != 0
		}
	}
	return socket, attributes.Err()
}
