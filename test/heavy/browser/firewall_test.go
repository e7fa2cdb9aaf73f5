//go:build unix

package browser

import (
	"net"
	"net/netip"
	"sync/atomic"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// A firewall stands at the address that an agent advertises. It passes packets on to the agent,
// except those of one sender, and never answers on a TCP connection.
type firewall struct {
	conn    *net.UDPConn
	agent   netip.AddrPort // The agent has to bind this address.
	blocked atomic.Value   // This is the address of the sender, as a string.
}

func newFirewall(t *testing.T) *firewall {
	outer, err := net.Listen("tcp", "127.0.0.1:0")
	assert.Must(t, err)
	t.Cleanup(func() { assert.Must(t, outer.Close()) })
	conn, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(netip.MustParseAddrPort(outer.Addr().String())))
	assert.Must(t, err)
	t.Cleanup(func() { assert.Must(t, conn.Close()) })
	inner, err := net.Listen("tcp", "127.0.0.1:0")
	assert.Must(t, err)
	assert.Must(t, inner.Close())
	f := &firewall{conn: conn, agent: netip.MustParseAddrPort(inner.Addr().String())}
	go f.forward()
	return f
}

func (f *firewall) forward() {
	packet := make([]byte, 1<<16)
	for {
		n, from, err := f.conn.ReadFromUDPAddrPort(packet)
		if err != nil {
			return
		}
		if f.blocked.Load() != from.String() {
			_, _ = f.conn.WriteToUDPAddrPort(packet[:n], f.agent) // A lost packet does no harm.
		}
	}
}
