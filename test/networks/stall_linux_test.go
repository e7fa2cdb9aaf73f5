package networks

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/netns"
	"github.com/selkie-go/selkie/transport/tcp"
)

// A namespacePort gives a transport of this process the real sockets of a namespace.
type namespacePort struct {
	net.Listener
	in         *netns.Namespace
	at         netip.AddrPort
	dials      atomic.Int32
	sourcePort atomic.Int32 // sourcePort is that of the latest dial.
}

func (p *namespacePort) LocalAddr() netip.AddrPort { return p.at }

func (p *namespacePort) Dial(ctx context.Context, to netip.AddrPort) (c net.Conn, err error) {
	p.dials.Add(1)
	p.in.Do(func() { c, err = new(net.Dialer).DialContext(ctx, "tcp", to.String()) })
	if err == nil {
		p.sourcePort.Store(int32(c.LocalAddr().(*net.TCPAddr).Port))
	}
	return c, err
}

func listenIn(t *testing.T, network *netns.Network, i int) (*tcp.Transport, *namespacePort) {
	p := &namespacePort{in: network.Ports[i], at: addr(i)}
	var err error
	p.in.Do(func() { p.Listener, err = net.Listen("tcp", p.at.String()) })
	assert.Must(t, err)
	transport, err := tcp.New(p, tcp.Config{})
	assert.Must(t, err)
	t.Cleanup(func() { transport.Close() })
	return transport, p
}

func TestOnlyAConnectionWithoutAcknowledgementsIsReplaced(t *testing.T) {
	if os.Getenv("SELKIE_REAL") == "" {
		t.Skip("a busy machine can fail it: run make real")
	}
	t.Parallel()
	network := netns.New(t, 2)
	sender, sockets := listenIn(t, network, 0)
	receiver, _ := listenIn(t, network, 1)
	// The pauses let the kernel retransmit, see isRetransmitting in package tcp.
	sendFor := func(d time.Duration, text string) {
		for began := time.Now(); time.Since(began) < d; endure(350 * time.Millisecond) {
			assert.Must(t, sender.WriteTo([]byte(text), addr(1)))
		}
	}

	sendFor(12*time.Second, "early") // Only a connection that is ten seconds old is replaced.
	assert.Equal(t, "dials to a peer that never answers", sockets.dials.Load(), 1)

	// The firewall forgets the connection, which would time out after three seconds.
	network.Ports[1].Filter(t, "ip", "input", fmt.Sprintf("tcp sport %d drop", sockets.sourcePort.Load()))
	sendFor(2500*time.Millisecond, "late")
	assert.Equal(t, "dials after the stall", sockets.dials.Load(), 2)

	timeout := time.AfterFunc(10*time.Second, func() { receiver.Close() })
	defer timeout.Stop()
	buffer := make([]byte, 10)
	for {
		n, _, err := receiver.ReadFrom(buffer)
		assert.Must(t, err)
		if string(buffer[:n]) == "late" {
			return
		}
	}
}
