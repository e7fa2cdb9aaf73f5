//go:build linux || darwin || freebsd || windows

package sockowner

import (
	"errors"
	"net"
	"net/netip"
	"os"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/socktable"
)

func open(t *testing.T) *Kernel {
	t.Helper()
	kernel, err := Open(netip.MustParseAddr("127.0.0.1"))
	if errors.Is(err, socktable.ErrHidden) {
		t.Skip(err)
	}
	assert.Must(t, err)
	t.Cleanup(func() { assert.Must(t, kernel.Close()) })
	return kernel
}

func addrOf(a net.Addr) netip.AddrPort { return netip.MustParseAddrPort(a.String()) }

// ourUID returns the UID of this process. On Windows, os.Geteuid returns -1 and the UID is 0.
func ourUID() UID { return UID(max(os.Geteuid(), 0)) }

func wantOurs(t *testing.T, what string) func(UID, error) {
	return func(owner UID, err error) {
		t.Helper()
		assert.Must(t, err)
		assert.Equal(t, "the owner of "+what, owner, ourUID())
	}
}

func TestOwnersOfIPv4Sockets(t *testing.T) { checkOwners(t, "127.0.0.1:0") }
func TestOwnersOfIPv6Sockets(t *testing.T) { checkOwners(t, "[::1]:0") }

func checkOwners(t *testing.T, bind string) {
	kernel := open(t)
	var config net.ListenConfig
	listener, err := config.Listen(t.Context(), "tcp", bind)
	if err != nil {
		t.Skip(err)
	}
	defer listener.Close()
	at := addrOf(listener.Addr())
	wantOurs(t, "the listener")(kernel.TCP(at, netip.AddrPort{}))

	caller, err := new(net.Dialer).DialContext(t.Context(), "tcp", at.String())
	assert.Must(t, err)
	wantOurs(t, "the caller")(kernel.TCP(addrOf(caller.LocalAddr()), at))
	assert.Must(t, caller.Close())
	_, err = kernel.TCP(addrOf(caller.LocalAddr()), at)
	assert.WantError(t, "a caller that has closed its socket", err, ErrNoSocket)

	socket, err := config.ListenPacket(t.Context(), "udp", bind)
	assert.Must(t, err)
	wantOurs(t, "the UDP socket")(kernel.UDP(addrOf(socket.LocalAddr()), at))
	assert.Must(t, socket.Close())
}

func TestAClosedKernelAnswersNothing(t *testing.T) {
	kernel := open(t)
	assert.Must(t, kernel.Close())
	at := netip.MustParseAddrPort("127.0.0.1:1")
	_, err := kernel.UDP(at, at)
	assert.WantError(t, "the question", err, net.ErrClosed)
}
