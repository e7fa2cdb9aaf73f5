package ports

import (
	"context"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// A bench is a [System] with one server, whose sockets and answers a test chooses.
type bench struct {
	Kernel
	t           *testing.T
	server      Server
	answer      Answer
	udpAnswer   Answer
	connections int
	hasLocalnet bool
	history     History
}

func newBench(t *testing.T, ip string) *bench {
	t.Helper()
	return &bench{t: t, server: Server{Addr: netip.AddrPortFrom(netip.MustParseAddr(ip), 80)}, answer: Refused, udpAnswer: Refused}
}

func (b *bench) Connect(context.Context, netip.AddrPort) Answer {
	b.connections++
	return b.answer
}

func (b *bench) Send(context.Context, netip.AddrPort) Answer { return b.udpAnswer }

func (b *bench) MayLeadToLoopback(netip.Addr) bool { return b.hasLocalnet }

// look lets a second pass, and compares the fault. Each socket is an IP address, which "udp/" or
// "v6only/" may precede.
func (b *bench) look(sockets string, want Fault) {
	b.t.Helper()
	time.Sleep(time.Second)
	table := make(Table)
	for text := range strings.FieldsSeq(sockets) {
		text, isUDP := strings.CutPrefix(text, "udp/")
		text, isV6Only := strings.CutPrefix(text, "v6only/")
		port := b.server.Addr.Port()
		table[port] = append(table[port], Socket{IP: netip.MustParseAddr(text), IsUDP: isUDP, IsV6Only: isV6Only})
	}
	b.history = b.history.Next(b.t.Context(), b.server, table, b)
	assert.Equal(b.t, "the failure with the sockets "+sockets, b.history.Fault.Failure(), want.Failure())
}

func TestSocketsDecideAtTheFirstLook(t *testing.T) {
	for _, c := range []struct {
		announced, sockets string
		want               Fault
	}{
		{"10.0.0.1", "", None},
		{"10.0.0.1", "0.0.0.0", None},
		{"10.0.0.1", "::", None},
		{"10.0.0.1", "127.0.0.1 10.0.0.1", None},
		{"10.0.0.1", "127.0.0.1 udp/0.0.0.0", None},
		{"10.0.0.1", "udp/127.0.0.1", None},
		{"127.0.0.1", "127.0.0.1", None},
		{"fd00::1", "v6only/::", None},
		{"fe80::1%eth0", "fe80::1", None},
		{"10.0.0.1", "127.0.0.1 ::1", OnlyLoopback},
		{"10.0.0.1", "127.0.0.1 udp/127.0.0.1", OnlyLoopback},
		{"10.0.0.1", "127.0.0.1 10.0.1.1", OtherAddress},
		{"10.0.0.1", "v6only/::", OtherAddress},
		{"fd00::1", "0.0.0.0", OtherAddress},
		{"127.0.0.2", "127.0.0.1", OtherAddress},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := newBench(t, c.announced)
			b.server.HasCheck = true
			b.look(c.sockets, c.want)
			assert.Equal(t, "whether a connection is tried with "+c.sockets, b.connections > 0, c.want != None)
		})
	}
}

func TestServerWithoutACheckIsWithheldWhileItIsDead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t, "10.0.0.1")
		b.look("0.0.0.0", None)
		b.look("", None) // This may be a quick restart.
		b.look("", Stopped)
		b.look("", Stopped)
		b.look("0.0.0.0", None)
	})
}

func TestCheckDecidesWhenItsServerHasDied(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t, "10.0.0.1")
		b.server.HasCheck = true
		b.look("127.0.0.1", OnlyLoopback)
		b.look("", Stopped)
		b.look("0.0.0.0", None)
		for range 5 {
			b.look("", None)
		}
	})
}

func TestForwardedPortWithACheckIsTriedOnceUntilItsListenersChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t, "10.0.0.1")
		b.server.HasCheck = true
		b.answer = Accepted
		for range 20 {
			b.look("127.0.0.1", None)
		}
		b.look("", None)
		assert.Equal(t, "test connections", b.connections, 1)
		b.answer = Refused
		b.look("::1", OnlyLoopback)
	})
}

func TestOnlyARefusalProvesAFault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t, "10.0.0.1")
		b.answer = Unknown
		b.look("127.0.0.1", None)
		b.look("0.0.0.0", None)
		for range 5 {
			b.look("", None)
		}
	})
}

func TestForwardedServerWithoutACheckIsWithheldWhileItIsDead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t, "10.0.0.1")
		for range 6 {
			b.look("", None) // It may be forwarded only for other machines.
		}
		b.answer = Accepted
		for range 18 {
			b.look("", None)
		}
		assert.Equal(t, "test connections", b.connections, 4)
		b.answer = Refused
		b.look("", Stopped)
		b.answer = Accepted
		b.look("", None)
	})
}

func TestUDPServerIsWithheldWhileItIsDead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t, "10.0.0.1")
		b.look("udp/0.0.0.0", None)
		b.look("", None)
		b.look("", Stopped)
		b.udpAnswer = Unknown // It has moved into a container.
		for range 10 {
			b.look("", None)
		}
		b.look("udp/0.0.0.0", None)
	})
}

func TestServerOnLoopbackIsListedWhereCallersMayBeLedThere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t, "10.0.0.1")
		b.hasLocalnet = true
		b.look("127.0.0.1", None)
		b.look("", None)
		b.look("", Stopped)
	})
}

func TestLocalResolverIsNoServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t, "10.0.0.1")
		b.server.Addr = netip.MustParseAddrPort("10.0.0.1:53")
		for range 10 {
			b.look("127.0.0.53 udp/127.0.0.53", None)
		}
	})
}
