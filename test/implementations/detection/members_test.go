package detection

import (
	"context"
	"io"
	"net"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/simnet"
)

// A library starts members with its default settings for a local network.
type library struct {
	name string
	// start starts a member that joins through the first one, and calls onDown for each verdict.
	start func(t *testing.T, socket *simnet.Socket, onDown func(netip.AddrPort)) member
}

var libraries = []library{{"selkie", startSelkie}, {"memberlist", startMemberlist}}

type member struct {
	count func() int // count returns the number of active members that this one lists.
	stop  func() error
}

func addrOf(i int) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, byte(i + 1)}), 7946)
}

func startSelkie(t *testing.T, socket *simnet.Socket, onDown func(netip.AddrPort)) member {
	node, err := selkie.Start(t.Context(), selkie.Config{Transport: socket, Seeds: []string{addrOf(0).String()}})
	assert.Must(t, err)
	go func() {
		for e := range node.Watch(t.Context()) {
			if e.Kind == selkie.EventDown {
				onDown(e.Member.Addr())
			}
		}
	}()
	count := func() int {
		return len(slices.DeleteFunc(slices.Collect(node.Members()), func(m selkie.Member) bool { return !m.State.Active() }))
	}
	return member{count: count, stop: node.Close}
}

func startMemberlist(t *testing.T, socket *simnet.Socket, onDown func(netip.AddrPort)) member {
	cfg := memberlist.DefaultLANConfig()
	cfg.Name = socket.LocalAddr().String()
	cfg.LogOutput = io.Discard
	cfg.Transport = newTransport(socket)
	cfg.Events = verdicts(onDown)
	cfg.EnableCompression = false // It costs real time, and changes no virtual time.
	list, err := memberlist.Create(cfg)
	assert.Must(t, err)
	_, err = list.Join([]string{addrOf(0).String()})
	assert.Must(t, err)
	return member{count: list.NumMembers, stop: list.Shutdown}
}

// verdicts is a [memberlist.EventDelegate] that reports the members which are declared down.
type verdicts func(netip.AddrPort)

func (verdicts) NotifyJoin(*memberlist.Node)      {}
func (verdicts) NotifyUpdate(*memberlist.Node)    {}
func (v verdicts) NotifyLeave(n *memberlist.Node) { v(netip.MustParseAddrPort(n.Name)) }

// A transport is a [memberlist.Transport] on the simulated network.
type transport struct {
	socket  *simnet.Socket
	packets chan *memberlist.Packet
	streams chan net.Conn
}

func newTransport(socket *simnet.Socket) *transport {
	const backlog = 1024
	t := &transport{socket: socket, packets: make(chan *memberlist.Packet, backlog), streams: make(chan net.Conn, backlog)}
	go t.read()
	go t.accept()
	return t
}

func (t *transport) read() {
	buffer := make([]byte, 2000)
	for {
		n, from, err := t.socket.ReadFrom(buffer)
		if err != nil {
			return
		}
		t.packets <- &memberlist.Packet{Buf: slices.Clone(buffer[:n]), From: net.UDPAddrFromAddrPort(from), Timestamp: time.Now()}
	}
}

func (t *transport) accept() {
	for {
		conn, err := t.socket.Accept()
		if err != nil {
			return
		}
		t.streams <- conn
	}
}

func (t *transport) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	at := t.socket.LocalAddr()
	return at.Addr().AsSlice(), int(at.Port()), nil
}

func (t *transport) WriteTo(b []byte, to string) (time.Time, error) {
	return time.Now(), t.socket.WriteTo(b, netip.MustParseAddrPort(to))
}

func (t *transport) DialTimeout(to string, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	return t.socket.Dial(ctx, netip.MustParseAddrPort(to))
}

func (t *transport) PacketCh() <-chan *memberlist.Packet { return t.packets }
func (t *transport) StreamCh() <-chan net.Conn           { return t.streams }

func (t *transport) Shutdown() error {
	t.socket.Kill()
	return nil
}
