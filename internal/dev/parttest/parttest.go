package parttest

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/testhook"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/sealed"
)

// The identity of an IdleLoop, and some others.
var Me, Ann, Ben, Eve = ScatteredID(0), ScatteredID(1), ScatteredID(2), ScatteredID(3)

func AddrOf(id swim.ID) netip.AddrPort { return id.Addr().AddrPort() }

// WithGeneration returns another identity at the same address.
func WithGeneration(id swim.ID, number uint64) swim.ID {
	id, _ = swim.NewID(AddrOf(id), number)
	return id
}

func Alive(id swim.ID) swim.Member[swim.ID] { return swim.Member[swim.ID]{ID: id} }

func Left(id swim.ID) swim.Member[swim.ID] { return swim.Member[swim.ID]{ID: id, State: swim.Left} }

// Tagged returns a member that has announced metadata.
func Tagged(id swim.ID) swim.Member[swim.ID] { return swim.Member[swim.ID]{ID: id, Metadata: 1} }

// Learn gives records to the core. Their members count as reached.
func Learn(t *testing.T, l *loop.Loop, members ...swim.Member[swim.ID]) {
	t.Helper()
	for _, m := range members {
		assert.Must(t, l.Core().Apply(slices.Values([]swim.Update[swim.ID]{{Member: m}}), false, l.Outbox()))
	}
}

func Packet(kind swim.Message, from, to swim.ID) []byte {
	b, err := swim.Compact().Append(nil, 1000, &swim.Packet[swim.ID]{Header: swim.Header[swim.ID]{Src: from, Dst: to, Message: kind}})
	if err != nil {
		panic(err)
	}
	return b
}

func Encode(m link.Message) []byte {
	return append(link.AppendMessage(nil, m.Kind, m.From, m.To), m.Body...)
}

// TakeReceivers takes the packets of the core, and returns their receivers.
func TakeReceivers(l *loop.Loop) (to []swim.ID) {
	for _, p := range l.Outbox().Packets {
		to = append(to, p.To)
	}
	l.Outbox().Packets = nil
	return to
}

// RunCalls runs the calls of workers for some virtual time.
func RunCalls(l *loop.Loop, d time.Duration) {
	for end := time.After(d + time.Nanosecond); ; {
		select {
		case c := <-l.Calls():
			c.Run(l.WakeWaiters)
		case <-end:
			synctest.Wait() // the test may read what the workers wrote
			return
		}
	}
}

// StopAtEnd ends the workers of a loop with the test.
func StopAtEnd(t *testing.T, l *loop.Loop) {
	t.Cleanup(func() {
		l.Cancel()
		l.MarkStopped()
		l.Wait()
	})
}

// A transport has the methods of the public interface StreamTransport.
type transport interface {
	link.Socket
	link.Listener
	Close() error
}

// A Tap is a transport that keeps its datagrams. It refuses streams unless it has a function for
// their other end.
type Tap struct {
	transport
	Loop  *loop.Loop // of an idle client
	Sent  [][]byte
	Serve func(net.Conn)
	Dials atomic.Int32
}

func (p *Tap) LocalAddr() netip.AddrPort { return AddrOf(Me) }

func (p *Tap) WriteTo(b []byte, _ netip.AddrPort) error {
	p.Sent = append(p.Sent, bytes.Clone(b))
	return nil
}

func (p *Tap) Dial(context.Context, netip.AddrPort) (net.Conn, error) {
	if p.Dials.Add(1); p.Serve == nil {
		return nil, syscall.ECONNREFUSED
	}
	near, far := net.Pipe()
	go func() {
		defer far.Close()
		p.Serve(far)
	}()
	return near, nil
}

// Messages takes the datagrams, which have no envelope.
func (p *Tap) Messages() (all []link.Message) {
	for _, b := range p.Sent {
		m, _ := link.ReadMessage(b)
		all = append(all, m)
	}
	p.Sent = nil
	return all
}

// Answering returns the other end of a stream. It passes the question to f, and sends the result.
func Answering(f func(link.Message) []link.Message) func(net.Conn) {
	return func(conn net.Conn) {
		// The test sees a failure at its own end of the stream.
		_ = NewStreams(loop.New(loop.Config{}), nil).Serve(conn, func(s *link.Stream, m link.Message) error { return s.WriteAll(f(m)) })
	}
}

func Answers(all ...link.Message) func(net.Conn) {
	return Answering(func(link.Message) []link.Message { return all })
}

func NewStreams(l *loop.Loop, transport link.Listener) *link.Streams {
	return link.NewStreams(link.StreamsConfig{
		Transport: transport, MaxMessage: 2 << 20,
		Context: l.Context(), Closed: loop.ErrClosed, Go: l.Go, Log: l.Log(),
	}, sealed.OpenStreams(""))
}

// SetHosts replaces the resolver by a table.
func SetHosts(t *testing.T, table map[string][]string) {
	ForbidParallel(t)
	before := testhook.Resolve
	t.Cleanup(func() { testhook.Resolve = before })
	testhook.Resolve = func(_ context.Context, host string) (ips []netip.Addr, err error) {
		if ip, err := netip.ParseAddr(host); err == nil {
			return []netip.Addr{ip}, nil
		}
		for _, ip := range table[host] {
			ips = append(ips, netip.MustParseAddr(ip))
		}
		if ips == nil {
			return nil, &net.DNSError{IsNotFound: true}
		}
		return ips, nil
	}
}

// IdleLoop returns a loop that does not run, so that a test can do what the loop does. Its core
// knows some active members.
func IdleLoop(t *testing.T, members ...swim.Member[swim.ID]) *loop.Loop {
	t.Helper()
	return NewLoop(t, loop.Compact, ScatteredID(0), members...)
}

// NewLoop returns a loop that does not run, whose core has an identity and knows some members.
func NewLoop(t testing.TB, wire loop.Wire, self swim.ID, members ...swim.Member[swim.ID]) *loop.Loop {
	t.Helper()
	cfg := swim.LAN(100)
	cfg.Notify.Suspect, cfg.Notify.Updated = true, true
	core, err := loop.NewCore(self, cfg, swim.Compact(), rand.New(rand.NewPCG(1, 2)), noPayloads{})
	assert.Must(t, err)
	var l *loop.Loop
	l = loop.New(loop.Config{Log: assert.NewLogger(), Wire: wire, Receive: func(packet link.Packet) {
		_ = core.HandleData(packet.Data, l.Outbox()) // the core counts what it drops
	}})
	l.SetCore(core)
	var known []swim.Update[swim.ID]
	for _, m := range members {
		known = append(known, swim.Update[swim.ID]{Member: m})
	}
	assert.Must(t, core.Apply(slices.Values(known), true, l.Outbox()))
	return l
}

func NumberedID(t *testing.T, i int) swim.ID {
	t.Helper()
	id, err := swim.NewID(netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 1, byte(i >> 8), byte(i)}), 1), 1)
	if err != nil {
		t.Fatal(err)
	}
	return id
}

// Addr returns the address of the n-th node of a test.
func Addr(n int) string { return fmt.Sprintf("10.0.%d.%d:7946", n/200, 1+n%200) }

// Keys for tests.
var KeyA, KeyB = sealed.Key{1}, sealed.Key{2}

// ExpiredContext returns a context that has ended.
func ExpiredContext(t *testing.T) context.Context {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	return ctx
}

// Request returns a request with number 7 and age 0.
func Request(kind link.Kind, from, to swim.ID, introduction []byte) link.Message {
	body := append(binary.BigEndian.AppendUint64(nil, 7), byte(len(introduction)))
	return link.Message{Kind: kind, From: from, To: to, Body: append(append(body, introduction...), 0)}
}

// ScatteredID returns the n-th of many identities, in an order that is not sorted.
func ScatteredID(n int) swim.ID {
	scattered := uint32(n) * 2654435761
	ip := netip.AddrFrom4([4]byte{10, byte(scattered >> 16), byte(scattered >> 8), byte(scattered)})
	id, err := swim.NewID(netip.AddrPortFrom(ip, uint16(1+n%60_000)), 1)
	if err != nil {
		panic(err)
	}
	return id
}

// noPayloads lets a core send payloads, and ignores those that it receives.
type noPayloads struct{}

func (noPayloads) Receive([]byte, swim.ID) (swim.Key, bool, error) { return swim.Key{}, false, nil }
func (noPayloads) Wants(swim.Member[swim.ID]) bool                 { return true }
func (noPayloads) Digest() uint64                                  { return 0 }
func (noPayloads) Compare(uint64, int) []byte                      { return nil }
func (noPayloads) Exchange([]byte, swim.ID, int) ([][]byte, error) { return nil, nil }

// IDsOfEachFamily returns identities with an IPv4, an IPv6 and a link-local address.
func IDsOfEachFamily(t testing.TB) []swim.ID {
	var ids []swim.ID
	for _, at := range []string{"10.0.0.1:7946", "[2001:db8::1]:1", "[fe80::1%7]:65535"} {
		id, err := swim.NewID(netip.MustParseAddrPort(at), 1<<40)
		if err != nil {
			t.Fatal(err)
		}
		ids = append(ids, id)
	}
	return ids
}

// ForbidParallel panics in a parallel test. A fixture calls it before it changes a global variable.
func ForbidParallel(t testing.TB) {
	t.Setenv("TEST_IS_SERIAL", "1") // Package testing offers its check only in this way.
}
