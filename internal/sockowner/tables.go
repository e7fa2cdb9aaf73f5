package sockowner

import (
	"errors"
	"net"
	"net/netip"
	"sync/atomic"

	"github.com/selkie-go/selkie/internal/socktable"
)

// This file finds the owner of a socket on the systems that hand out whole tables.

// tables answers the questions of a [Kernel]. Its methods may be called concurrently.
type tables struct {
	udp, tcp *cache
	ownerOf  func(socktable.Socket) (UID, error)
	self     UID
	isClosed atomic.Bool
}

// newTables returns the tables of a system. The function ownerOf returns [ErrNoSocket] for a socket
// whose process has ended, and self is the user of this process.
func newTables(
	read func(socktable.Protocol) ([]socktable.Socket, error),
	ownerOf func(socktable.Socket) (UID, error),
	self UID,
) *tables {
	return &tables{
		udp:     newCache(func() ([]socktable.Socket, error) { return read(socktable.UDP) }),
		tcp:     newCache(func() ([]socktable.Socket, error) { return read(socktable.TCP) }),
		ownerOf: ownerOf,
		self:    self,
	}
}

// UDP returns the owner of the socket at an address that gets the datagrams of a peer. It is asked
// about every datagram, so it answers from a recent copy of the table.
func (t *tables) UDP(at, peer netip.AddrPort) (UID, error) {
	if t.isClosed.Load() {
		return 0, net.ErrClosed
	}
	wanted := receiverAt(at, peer)
	owner, err := t.find(t.udp.recent(), wanted)
	if errors.Is(err, ErrNoSocket) {
		return t.find(t.udp.afterMiss(at), wanted)
	}
	return owner, err
}

// TCP returns the owner of the socket at an address that is connected to a peer. If the peer is
// zero, it returns the owner of the listener. The answer decides about a whole connection, so it
// comes from a new copy of the table.
func (t *tables) TCP(at, peer netip.AddrPort) (UID, error) {
	if t.isClosed.Load() {
		return 0, net.ErrClosed
	}
	if !peer.IsValid() {
		return t.find(t.tcp.fresh(), listenerAt(at))
	}
	return t.find(t.tcp.fresh(), connectionAt(at, peer))
}

// Close makes all further questions fail.
func (t *tables) Close() error {
	t.isClosed.Store(true)
	return nil
}

// find returns the owner of the socket with the highest rank. If several users share that rank,
// any of them may get the data, so it returns one that is not ours.
func (t *tables) find(table snapshot, wanted search) (UID, error) {
	if table.err != nil {
		return 0, table.err
	}
	var found UID
	best := unrelated
	for _, s := range table.byPort[wanted.port] {
		rank := wanted.rankOf(s)
		if rank == unrelated || rank < best {
			continue
		}
		owner, err := t.ownerOf(s)
		if errors.Is(err, ErrNoSocket) {
			continue
		}
		if err != nil {
			return 0, err
		}
		if rank > best || owner != t.self {
			found, best = owner, rank
		}
	}
	if best == unrelated {
		return 0, ErrNoSocket
	}
	return found, nil
}
