package link

import (
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/sockowner"
)

// ports has the owner of each open port.
type ports map[uint16]sockowner.UID

func (p ports) UDP(at, _ netip.AddrPort) (sockowner.UID, error) {
	owner, isOpen := p[at.Port()]
	if !isOpen {
		return 0, sockowner.ErrNoSocket
	}
	return owner, nil
}

func (p ports) TCP(at, peer netip.AddrPort) (sockowner.UID, error) { return p.UDP(at, peer) }
func (p ports) Close() error                                       { return nil }

func loopback(port uint16) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), port)
}

func TestAPortCountsAsThatOfItsLatestOwner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const us, other = 1000, 1001
		open, peer := ports{1: us}, loopback(2)
		users, err := NewUsers(open, loopback(1), true, true)
		assert.Must(t, err)
		assert.WantError(t, "a sender that was never seen", users.checkSender(peer), errNoOwner)
		assert.Must(t, users.checkReceiver(peer))

		open[2] = us
		assert.Must(t, users.checkSender(peer))
		delete(open, 2)
		time.Sleep(time.Minute)
		assert.Must(t, users.checkSender(peer))

		open[2] = other
		assert.WantError(t, "sending", users.checkReceiver(peer), ErrOtherUser)
		assert.WantError(t, "dialling", users.CheckListener(peer), ErrOtherUser)
		delete(open, 2)
		assert.WantError(t, "the other user's last datagram", users.checkSender(peer), errNoOwner)

		users.AdmitAll()
		assert.Must(t, users.checkSender(peer))
	})
}

func TestTheTrustedPortsAreLimited(t *testing.T) {
	open := ports{}
	for port := range uint16(2 * maxTrusted) {
		open[port] = 0
	}
	users, err := NewUsers(open, loopback(1), true, false)
	assert.Must(t, err)
	for port := range open {
		assert.Must(t, users.checkSender(loopback(port)))
	}
	if len(users.trusted) > maxTrusted {
		t.Errorf("%d ports are remembered", len(users.trusted))
	}
}

func TestAKernelThatDoesNotKnowOurOwnSocketIsOfNoUse(t *testing.T) {
	_, err := NewUsers(ports{}, loopback(1), true, true)
	assert.WantError(t, "NewUsers", err, sockowner.ErrNoSocket)
}
