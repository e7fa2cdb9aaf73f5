package link

import (
	"errors"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie/internal/concern"
	"github.com/selkie-go/selkie/internal/sockowner"
	"github.com/selkie-go/selkie/internal/tcplink"
)

// This file keeps the other users of a machine out of a keyless cluster on loopback.

// ErrOtherUser means that a socket belongs to another user of this machine.
var ErrOtherUser error = tcplink.Refusal(concern.OtherUser.With(OtherUser))

// OtherUser says so about an address.
const OtherUser = "belongs to another user of this machine, and without a key both need --insecure or Config.Insecure"

// errNoOwner means that a sender has no socket on this machine, or no longer has one.
var errNoOwner = errors.New("selkie: the sender is not a process of this user")

// reasonOf returns the name under which a refused datagram is counted.
func reasonOf(refusal error) string {
	if errors.Is(refusal, ErrOtherUser) {
		return "other-user"
	}
	return "unknown-user"
}

// Owners tells who owns a socket, as a [sockowner.Kernel] does.
type Owners interface {
	UDP(at, peer netip.AddrPort) (sockowner.UID, error)
	TCP(at, peer netip.AddrPort) (sockowner.UID, error)
	Close() error
}

const (
	// trustTime is for how long the kernel is not asked again about a socket of our user.
	trustTime = 100 * time.Millisecond
	// maxTrusted is how many such sockets are remembered.
	maxTrusted = 4096
)

// Users decides whether a socket belongs to the user of this node. A nil Users admits everybody.
// Its methods may be called concurrently.
type Users struct {
	owners Owners
	local  netip.AddrPort
	user   sockowner.UID
	isOpen atomic.Bool

	mu      sync.Mutex
	trusted map[netip.AddrPort]time.Time // trusted says when a UDP socket was last seen to be ours.
}

// NewUsers returns the Users of a node that listens at an address. It fails if the owners do not
// know the node's own sockets, and then closes them.
func NewUsers(owners Owners, local netip.AddrPort, hasUDP, hasTCP bool) (*Users, error) {
	u := &Users{owners: owners, local: local, trusted: make(map[netip.AddrPort]time.Time)}
	var err error
	if hasUDP {
		u.user, err = owners.UDP(local, local)
	}
	if hasTCP && err == nil {
		u.user, err = owners.TCP(local, netip.AddrPort{})
	}
	if err != nil {
		return nil, errors.Join(err, owners.Close())
	}
	return u, nil
}

// AdmitAll ends the checks.
func (u *Users) AdmitAll() {
	if u != nil {
		u.isOpen.Store(true)
	}
}

// IsChecking reports whether other users are kept out.
func (u *Users) IsChecking() bool { return u != nil && !u.isOpen.Load() }

// Close releases the owners. Nobody is admitted afterwards.
func (u *Users) Close() {
	if u != nil {
		_ = u.owners.Close() // Nothing was written that could be lost.
	}
}

func (u *Users) judge(owner sockowner.UID, err error) error {
	switch {
	case errors.Is(err, sockowner.ErrNoSocket):
		return errNoOwner
	case err == nil && owner != u.user:
		return ErrOtherUser
	}
	return err
}

// checkSender returns nil if a datagram from an address may be taken. The last datagrams of a
// member may be read after it has closed its socket, so the latest owner counts then.
func (u *Users) checkSender(from netip.AddrPort) error {
	if !u.IsChecking() {
		return nil
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	seen, wasOurs := u.trusted[from]
	if wasOurs && time.Since(seen) < trustTime {
		return nil
	}
	err := u.judge(u.owners.UDP(from, u.local))
	switch {
	case err == nil:
		if !wasOurs && len(u.trusted) >= maxTrusted {
			clear(u.trusted)
		}
		u.trusted[from] = time.Now()
	case wasOurs && errors.Is(err, errNoOwner):
		return nil
	default:
		delete(u.trusted, from)
	}
	return err
}

// checkReceiver returns nil if a datagram may be sent to an address. Another user may have taken
// the port of a member or a seed.
func (u *Users) checkReceiver(to netip.AddrPort) error {
	if err := u.checkSender(to); !errors.Is(err, errNoOwner) {
		return err
	}
	return nil
}

// CheckCaller returns nil if a connection that we have accepted may be used.
func (u *Users) CheckCaller(conn net.Conn) error {
	if !u.IsChecking() {
		return nil
	}
	from, err := netip.ParseAddrPort(conn.RemoteAddr().String())
	if err != nil {
		return err
	}
	return u.judge(u.owners.TCP(from, u.local))
}

// CheckListener returns nil if a connection that we have dialled to an address may be used.
func (u *Users) CheckListener(at netip.AddrPort) error {
	if !u.IsChecking() {
		return nil
	}
	return u.judge(u.owners.TCP(at, netip.AddrPort{}))
}

// isOtherUser reports whether another user listens at an address, even if all are admitted.
func (u *Users) isOtherUser(at netip.AddrPort) bool {
	return u != nil && errors.Is(u.judge(u.owners.TCP(at, netip.AddrPort{})), ErrOtherUser)
}
