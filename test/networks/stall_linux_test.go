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

// A connectedPair is two transports, each in a namespace of its own.
type connectedPair struct {
	network          *netns.Network
	sender, receiver *tcp.Transport
	sockets          *namespacePort // These are the sender's.
}

// newConnectedPair returns a pair whose connection is old enough to be replaced.
func newConnectedPair(t *testing.T) *connectedPair {
	if os.Getenv("SELKIE_REAL") == "" {
		t.Skip("a busy machine can fail it: run make real")
	}
	p := &connectedPair{network: netns.New(t, 2)}
	p.sender, p.sockets = listenIn(t, p.network, 0)
	p.receiver, _ = listenIn(t, p.network, 1)
	p.sendFor(t, 12*time.Second, "early")
	assert.Equal(t, "dials to a peer that sends no datagrams", p.sockets.dials.Load(), 1)
	return p
}

// sendFor sends a text again and again, with pauses that let the kernel retransmit.
func (p *connectedPair) sendFor(t *testing.T, d time.Duration, text string) {
	t.Helper()
	for began := time.Now(); time.Since(began) < d; endure(350 * time.Millisecond) {
		assert.Must(t, p.sender.WriteTo([]byte(text), addr(1)))
	}
}

// await reads datagrams until one has a text.
func (p *connectedPair) await(t *testing.T, text string) {
	t.Helper()
	timeout := time.AfterFunc(10*time.Second, func() { p.receiver.Close() })
	defer timeout.Stop()
	buffer := make([]byte, 10)
	for {
		n, _, err := p.receiver.ReadFrom(buffer)
		assert.Must(t, err)
		if string(buffer[:n]) == text {
			return
		}
	}
}

func TestOnlyAConnectionWithoutAcknowledgementsIsReplaced(t *testing.T) {
	t.Parallel()
	for _, firewall := range []struct {
		name string
		port int
		hook string
	}{
		{"firewall of the sender", 0, "output"},
		{"firewall of the receiver", 1, "input"},
	} {
		t.Run(firewall.name, func(t *testing.T) {
			t.Parallel()
			p := newConnectedPair(t)

			// The firewall forgets the connection, which would time out after three seconds.
			rule := fmt.Sprintf("tcp sport %d drop", p.sockets.sourcePort.Load())
			p.network.Ports[firewall.port].Filter(t, "ip", firewall.hook, rule)
			p.sendFor(t, 2500*time.Millisecond, "late")
			assert.Equal(t, "dials after the stall", p.sockets.dials.Load(), 2)
			p.await(t, "late")
		})
	}
}

func TestAReplacementThatStallsDoesNotBlockTheNextDial(t *testing.T) {
	t.Parallel()
	p := newConnectedPair(t)

	// Connections open, but their data is lost. An ordinary handshake would wait for ten seconds.
	p.network.Ports[1].Filter(t, "ip", "input", "tcp flags psh drop")
	p.sendFor(t, 2500*time.Millisecond, "lost")
	assert.Equal(t, "dials after the first stall", p.sockets.dials.Load(), 2)
	p.sendFor(t, 4*time.Second, "lost")
	assert.Equal(t, "dials after both stalls", p.sockets.dials.Load(), 3)
}
