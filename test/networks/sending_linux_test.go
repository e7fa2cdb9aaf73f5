package networks

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/netns"
)

// pair returns a network of two machines.
func pair(t *testing.T) *netns.Network {
	t.Helper()
	if os.Getenv("SELKIE_REAL") == "" {
		t.Skip("a busy machine can fail it: run make real")
	}
	t.Parallel()
	return netns.New(t, 2)
}

// socketsIn opens the sockets of a node in a namespace.
func socketsIn(t *testing.T, n *netns.Namespace, bind string) (transport selkie.Transport) {
	t.Helper()
	var err error
	n.Do(func() { transport, err = selkie.WireCompact.Listen(bind) })
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { transport.Close() })
	return transport
}

// echoIn returns each datagram to its sender.
func echoIn(t *testing.T, n *netns.Namespace, at netip.AddrPort) {
	t.Helper()
	var socket *net.UDPConn
	var err error
	n.Do(func() { socket, err = net.ListenUDP("udp", net.UDPAddrFromAddrPort(at)) })
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { socket.Close() })
	go func() {
		for b := make([]byte, 2000); ; {
			size, from, err := socket.ReadFromUDPAddrPort(b)
			if err != nil {
				return
			}
			socket.WriteToUDPAddrPort(b[:size], from)
		}
	}()
}

// Linux holds a datagram for three seconds while it asks for the hardware address of its receiver.
// These datagrams are twice as much as the largest send buffer that a node asks for.
func TestDeadMachinesNeitherBlockSendingNorStarveTheLiving(t *testing.T) {
	const dead, rounds = 24, 80
	network := pair(t)
	sender := socketsIn(t, network.Ports[0], addr(0).String())
	echoIn(t, network.Ports[1], addr(1))
	defer time.AfterFunc(2*time.Second, func() { sender.Close() }).Stop()
	payload, lost := make([]byte, 1100), 0
	for round := range rounds {
		for i := range dead {
			if sender.WriteTo(payload, addr(100+i)) != nil {
				lost++
			}
		}
		if err := sender.WriteTo(payload, addr(1)); err != nil {
			t.Fatalf("round %d: not sent to the living machine: %v", round, err)
		}
		if _, _, err := sender.ReadFrom(make([]byte, 2000)); err != nil {
			t.Fatalf("round %d: no answer of the living machine: %v", round, err)
		}
	}
	if lost == 0 {
		t.Error("the send buffer never filled")
	}

	// A machine that has said nothing yet is reached, too.
	network.Ports[1].Run(t, "", "ip", "addr", "add", fmt.Sprintf("%v/24", netns.Host(50)), "dev", "eth0")
	echoIn(t, network.Ports[1], addr(50))
	if err := sender.WriteTo(payload, addr(50)); err != nil {
		t.Fatal(err)
	}
	if _, from, err := sender.ReadFrom(make([]byte, 2000)); err != nil || from != addr(50) {
		t.Errorf("answer of %v: %v", from, err)
	}
}

func TestZoneOfAReceiverIsANameOrANumber(t *testing.T) {
	network := pair(t)
	for i, port := range network.Ports {
		port.Run(t, "", "ip", "addr", "add", fmt.Sprintf("fe80::%d/64", 1+i), "dev", "eth0", "nodad")
	}
	sender, receiver := socketsIn(t, network.Ports[0], "[::]:7946"), socketsIn(t, network.Ports[1], "[::]:7946")
	defer time.AfterFunc(5*time.Second, func() { receiver.Close() }).Stop()
	index, _, _ := strings.Cut(network.Ports[0].Run(t, "", "ip", "-o", "link", "show", "eth0"), ":")
	for _, zone := range []string{"eth0", "eth0", index} {
		var err error
		network.Ports[0].Do(func() { err = sender.WriteTo([]byte(zone), netip.MustParseAddrPort("[fe80::2%"+zone+"]:7946")) })
		if err != nil {
			t.Fatal(err)
		}
		b := make([]byte, 100)
		if size, _, err := receiver.ReadFrom(b); err != nil || string(b[:size]) != zone {
			t.Errorf("zone %s: got %q, %v", zone, b[:size], err)
		}
	}
}

// The receiver answers, so nothing is held back for others, and the system itself refuses.
func TestSendingDoesNotWaitForASlowLink(t *testing.T) {
	network := pair(t)
	network.Ports[0].Run(t, "", "tc", "qdisc", "add", "dev", "eth0", "root", "tbf", "rate", "8kbit", "burst", "2kb", "limit", "16mb")
	sender, receiver := socketsIn(t, network.Ports[0], addr(0).String()), socketsIn(t, network.Ports[1], addr(1).String())
	defer time.AfterFunc(5*time.Second, func() { sender.Close() }).Stop()
	payload := make([]byte, 1100)
	for range 4000 {
		receiver.WriteTo(nil, addr(0))
		if _, _, err := sender.ReadFrom(payload); err != nil {
			t.Fatal(err)
		}
		if err := sender.WriteTo(payload, addr(1)); errors.Is(err, syscall.EAGAIN) {
			return
		} else if err != nil {
			t.Fatal(err)
		}
	}
	t.Error("the send buffer never filled")
}
