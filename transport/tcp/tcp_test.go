package tcp

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/concern"
	"github.com/selkie-go/selkie/internal/dev/certtest"
	"github.com/selkie-go/selkie/internal/tcplink"
	"github.com/selkie-go/selkie/transport/mem"
)

var loopback = netip.MustParseAddrPort("127.0.0.1:0")

func addr(n int) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{192, 0, 2, byte(n)}), 7946)
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func fixed(cfg *tls.Config) Config { return Config{TLS: func() *tls.Config { return cfg }} }

// member returns the settings of a member of a CA, or those of plain TCP without one.
func member(ca *certtest.Cert) Config {
	if ca == nil {
		return Config{}
	}
	return fixed(ca.Issue(certtest.Member()).Config(ca))
}

// An end is a transport with what it has received and reported.
type end struct {
	*Transport
	nodeSide
	got    chan datagram
	broken chan netip.AddrPort
}

func endOf(t *testing.T, transport *Transport) *end {
	e := &end{transport, nodeSide{transport}, make(chan datagram, 10_000), make(chan netip.AddrPort, 100)}
	e.Attach(tcplink.Node{
		Addr: e.LocalAddr, IsMember: func(at netip.AddrPort) bool { return at == addr(2) },
		Broken: func(at netip.AddrPort) { e.broken <- at }, Stranger: func(netip.AddrPort, tcplink.Kind) {},
		HasKey: func() bool { return false },
	})
	t.Cleanup(func() { e.Close() })
	go func() {
		for b := make([]byte, 1<<16); ; {
			n, from, err := e.ReadFrom(b)
			if err != nil {
				return
			}
			e.got <- datagram{bytes.Clone(b[:n]), from}
		}
	}()
	return e
}

func inMemory(t *testing.T, network *mem.Network, n int, cfg Config) *end {
	return endOf(t, must(New(readingAhead{must(network.Listen(addr(n)))}, cfg)))
}

// A readingAhead is a network whose accepted connections have a receive buffer, as sockets do.
// Without one, a side that refuses a certificate cannot send its alert while the caller is still
// writing the rest of the handshake, unless package tls happens to have read all of that.
type readingAhead struct{ *mem.Conn }

func (n readingAhead) Accept() (net.Conn, error) {
	c, err := n.Conn.Accept()
	if err != nil {
		return nil, err
	}
	return buffered{c, bufio.NewReader(c)}, nil
}

// reaches sends a datagram, and fails unless it is the next one to arrive. A busy machine may need
// several.
func (e *end) reaches(t *testing.T, to *end, data []byte) {
	t.Helper()
	for range 20 {
		if err := e.WriteTo(data, to.LocalAddr()); err != nil {
			t.Fatal(err)
		}
		select {
		case d := <-to.got:
			if !bytes.Equal(d.data, data) || d.from != e.LocalAddr() {
				t.Fatalf("%d bytes from %v, want %d from %v", len(d.data), d.from, len(data), e.LocalAddr())
			}
			return
		case <-time.After(patience):
		}
	}
	t.Fatal("nothing arrives")
}

// plainAndTLS runs a test in virtual time, without a CA and with one.
func plainAndTLS(t *testing.T, test func(t *testing.T, network *mem.Network, ca *certtest.Cert)) {
	t.Run("plain", func(t *testing.T) { synctest.Test(t, func(t *testing.T) { test(t, mem.NewNetwork(), nil) }) })
	t.Run("TLS", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) { test(t, mem.NewNetwork(), certtest.NewCA("ca")) })
	})
}

// wantEcho sends bytes over a stream, and back.
func wantEcho(t *testing.T, from, to *end) {
	t.Helper()
	c := must(from.Dial(t.Context(), to.LocalAddr()))
	defer c.Close()
	go func() {
		if c, err := to.Accept(); err == nil {
			defer c.Close()
			io.CopyN(c, c, 4)
		}
	}()
	answer := make([]byte, 4)
	must(c.Write([]byte("echo")))
	if must(io.ReadFull(c, answer)); string(answer) != "echo" {
		t.Errorf("answer: %q", answer)
	}
}

func TestRealPortsCarryDatagramsAndStreams(t *testing.T) {
	for _, ca := range []*certtest.Cert{nil, certtest.NewCA("ca")} {
		a, b := endOf(t, must(Listen(loopback, member(ca)))), endOf(t, must(Listen(loopback, member(ca))))
		for _, size := range []int{1, 1400, 65535} {
			a.reaches(t, b, bytes.Repeat([]byte{1}, size))
			b.reaches(t, a, bytes.Repeat([]byte{2}, size))
		}
		wantEcho(t, a, b)
		if a.WriteTo(nil, b.LocalAddr()) == nil || a.WriteTo(make([]byte, 65536), b.LocalAddr()) == nil || a.WriteTo([]byte{1}, netip.AddrPort{}) == nil {
			t.Error("a datagram that cannot travel was taken")
		}
		b.Close()
		if _, err := a.Dial(t.Context(), b.LocalAddr()); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("dialling a closed port: %v", err)
		}
		_, unaccepted := b.Accept()
		if err := b.WriteTo([]byte{1}, a.LocalAddr()); !errors.Is(err, net.ErrClosed) || !errors.Is(unaccepted, net.ErrClosed) || b.Close() != nil {
			t.Errorf("after Close: %v, %v", err, unaccepted)
		}
	}
}

func TestNothingIsLostIfBothDialOrOneCloses(t *testing.T) {
	plainAndTLS(t, func(t *testing.T, network *mem.Network, ca *certtest.Cert) {
		network.Latency = 5 * time.Millisecond
		a, b := inMemory(t, network, 1, member(ca)), inMemory(t, network, 2, member(ca))
		for range 100 {
			must(0, errors.Join(a.WriteTo([]byte{1}, addr(2)), b.WriteTo([]byte{2}, addr(1))))
			time.Sleep(time.Millisecond)
		}
		if all := a.peers.all(); ca != nil && (len(all) != 1 || !all[0].isDialled() || len(b.open.all()) != 1) || ca == nil && len(all) != 2 {
			t.Errorf("%d connections", len(all))
		}
		time.Sleep(network.Latency) // What is on its way to a closed transport is lost.
		must(0, errors.Join(a.WriteTo([]byte{1}, addr(2)), a.Close()))
		time.Sleep(time.Minute)
		if len(a.got) != 100 || len(b.got) != 101 || len(b.broken) > 0 || len(b.open.all()) > 0 {
			t.Errorf("%d and %d have arrived, %d connections are broken, %d open", len(a.got), len(b.got), len(b.broken), len(b.open.all()))
		}
	})
}

func TestEndOfAProcessIsReported(t *testing.T) {
	plainAndTLS(t, func(t *testing.T, network *mem.Network, ca *certtest.Cert) {
		a, b := inMemory(t, network, 1, member(ca)), inMemory(t, network, 2, member(ca))
		a.reaches(t, b, []byte{1})
		b.reaches(t, a, []byte{1})
		b.open.close()
		if synctest.Wait(); len(a.broken) != 1 || <-a.broken != addr(2) {
			t.Error("not reported once")
		}
	})
}

// callPlain opens a connection for datagrams in the name of an address.
func callPlain(t *testing.T, from *mem.Conn, to, as netip.AddrPort) net.Conn {
	c := must(from.Dial(t.Context(), to))
	t.Cleanup(func() { c.Close() })
	must(c.Write(appendAddr([]byte(tcplink.Packets), as)))
	must(c.Read(make([]byte, 1)))
	return c
}

func TestPlainCallersNeitherGetDatagramsNorKeepMembersOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		a, b := inMemory(t, network, 1, Config{MaxConns: 4}), inMemory(t, network, 2, Config{})
		stranger := must(network.Listen(addr(9)))
		for i := range 50 {
			callPlain(t, stranger, addr(1), addr(2))
			if i >= 10 {
				a.reaches(t, b, []byte{1})
				b.reaches(t, a, []byte{2})
			}
		}
		synctest.Wait()
		if s := a.Status(); s.Conns != 4 || len(a.open.all()) != 4 || s.Connections.Text == "" || len(a.broken)+len(b.broken) > 0 {
			t.Errorf("%+v, with %d open connections", s, len(a.open.all()))
		}
	})
}

func TestSlowAndSilentCallersAreClosedAndCounted(t *testing.T) {
	plainAndTLS(t, func(t *testing.T, network *mem.Network, ca *certtest.Cert) {
		a, b, stranger := inMemory(t, network, 1, member(ca)), inMemory(t, network, 2, member(ca)), must(network.Listen(addr(9)))
		texts := []string{"", "GET / HTTP/1.1\r\n", "\x15\x03", string(tcplink.Packets) + "\x00\x06", string(tcplink.Packets) + "\x00\x01x", "\x16\x03\x01\x3f\xff" + strings.Repeat("\x01", 100)}
		for _, text := range texts {
			c := must(stranger.Dial(t.Context(), addr(1)))
			go io.Copy(io.Discard, c)
			go func() {
				for i := range len(text) {
					c.Write([]byte(text[i : i+1]))
					time.Sleep(100 * time.Millisecond)
				}
			}()
		}
		must(stranger.Dial(t.Context(), addr(1))).Close() // a test of the port is no refusal
		began := time.Now()
		if b.reaches(t, a, []byte{1}); time.Since(began) > 0 {
			t.Error("a member had to wait")
		}
		time.Sleep(openingTime + time.Millisecond)
		if s := a.Status(); s.Refused != uint64(len(texts)) || len(a.open.all()) != 1 || len(s.Certificate) > 0 {
			t.Errorf("%+v, with %d open connections", s, len(a.open.all()))
		}
		time.Sleep(time.Minute)
	})
}

func TestFloodOfSilentCallersKeepsNoMemberOut(t *testing.T) {
	ca := certtest.NewCA("ca")
	a, b := endOf(t, must(Listen(loopback, member(ca)))), endOf(t, must(Listen(loopback, member(ca))))
	for range 300 {
		if c, err := net.Dial("tcp", a.LocalAddr().String()); err == nil { // it may be reset already
			defer c.Close()
		}
	}
	b.reaches(t, a, []byte{1})
}

// A buffering is a network on which the side that was dialled can write once before we read.
type buffering struct{ Network }

type buffered struct {
	net.Conn
	from io.Reader
}

func (b buffered) Read(p []byte) (int, error) { return b.from.Read(p) }

func (b buffering) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	c := must(b.Network.Dial(ctx, to))
	r, w := io.Pipe()
	go func() {
		io.Copy(w, c)
		w.Close()
	}()
	return buffered{c, r}, nil
}

func TestMemberThatBeginsLateIsAdmitted(t *testing.T) {
	plainAndTLS(t, func(t *testing.T, network *mem.Network, ca *certtest.Cert) {
		a, b := endOf(t, must(New(buffering{must(network.Listen(addr(1)))}, member(ca)))), inMemory(t, network, 2, member(ca))
		c := must(a.Dial(t.Context(), addr(2)))
		defer c.Close()
		time.Sleep(2 * silence)
		must(0, c.(*dialledStream).open())
		must(b.Accept()).Close()
	})
}

// withPipe reaches the third address through a pipe, which has no buffers to fill.
type withPipe struct {
	*mem.Conn
	pipe net.Conn
}

func (w withPipe) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	if to == addr(3) {
		return w.pipe, nil
	}
	return w.Conn.Dial(ctx, to)
}

func TestPeerThatStopsReadingDelaysNobody(t *testing.T) {
	for _, isReading := range []bool{false, true} { // it reads, but nothing comes back, as in a partition
		synctest.Test(t, func(t *testing.T) {
			network := mem.NewNetwork()
			pipe, c := net.Pipe()
			defer c.Close()
			a, b := endOf(t, must(New(withPipe{must(network.Listen(addr(1))), pipe}, Config{}))), inMemory(t, network, 2, Config{})
			must(0, a.WriteTo([]byte{1}, addr(3)))
			must(io.ReadFull(c, make([]byte, len(appendAddr([]byte(tcplink.Packets), addr(1))))))
			if must(c.Write([]byte{welcome})); isReading {
				go io.Copy(io.Discard, c)
			}
			began, refused := time.Now(), 0
			for range 1000 {
				if synctest.Wait(); a.WriteTo(make([]byte, 1000), addr(3)) != nil {
					refused++
				}
			}
			if a.reaches(t, b, []byte{1}); time.Since(began) > 0 {
				t.Error("another member had to wait")
			}
			time.Sleep(patience + time.Millisecond)
			if s := a.Status(); s.Conns != 1 || len(a.broken) != 0 || !isReading && (refused == 0 || int(s.Dropped)+refused != 1001) {
				t.Errorf("%+v; %d were refused, and %d connections broken", s, refused, len(a.broken))
			}
		})
	}
}

func TestDatagramsToNowhereAreCountedAndLeaveNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		network.CutStream = func(_, to netip.AddrPort) bool { return to.Addr().As4()[3]%2 == 0 }
		a, taken := inMemory(t, network, 1, Config{MaxConns: 10}), 0
		for n := range 100 {
			if synctest.Wait(); a.WriteTo([]byte{1}, addr(4+n)) == nil {
				taken++
			}
		}
		if err := a.WriteTo([]byte{1}, addr(2)); err != nil {
			t.Errorf("a member is kept out: %v", err)
		}
		time.Sleep(2 * dialTime)
		if s := a.Status(); taken != 19 || s.Dropped != 20 || len(a.peers.dialling) > 0 {
			t.Errorf("%d were taken: %+v", taken, s)
		}
	})
}

func TestConfigurationThatVerifiesTooLittleIsAnError(t *testing.T) {
	ca := certtest.NewCA("ca")
	for i, change := range []func(*tls.Config){
		func(c *tls.Config) { c.ClientAuth = tls.NoClientCert },
		func(c *tls.Config) { c.ClientAuth = tls.VerifyClientCertIfGiven },
		func(c *tls.Config) { c.ClientAuth = tls.RequireAnyClientCert },
		func(c *tls.Config) { c.ClientCAs = nil },
		func(c *tls.Config) { c.RootCAs = nil },
		func(c *tls.Config) { c.InsecureSkipVerify = true },
		func(c *tls.Config) { c.Certificates = nil },
		func(c *tls.Config) { c.Certificates[0].Certificate[0] = []byte("x") },
		func(c *tls.Config) {
			c.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) { return c, nil }
		},
	} {
		cfg := ca.Issue(certtest.Member()).Config(ca)
		change(cfg)
		if transport, err := Listen(loopback, fixed(cfg)); err == nil {
			t.Errorf("change %d is accepted", i)
			transport.Close()
		}
	}
	if _, err := Listen(loopback, fixed(nil)); err == nil {
		t.Error("nil is accepted")
	}
}

func TestOnlyCallersWithACertificateAndTLS13GetAnything(t *testing.T) {
	ca := certtest.NewCA("ca")
	a := endOf(t, must(Listen(loopback, member(ca))))
	for i, change := range []func(*tls.Config){
		func(*tls.Config) {},
		func(c *tls.Config) { c.Certificates = nil },
		func(c *tls.Config) {
			c.Certificates = certtest.NewCA("ca").Issue(certtest.Member()).Config().Certificates
		},
		func(c *tls.Config) { c.MinVersion, c.MaxVersion = tls.VersionTLS12, tls.VersionTLS12 },
		func(c *tls.Config) { c.NextProtos = nil },
	} {
		cfg := ca.Issue(certtest.Member()).Config(ca)
		cfg.NextProtos = []string{streamProtocol}
		change(cfg)
		c, err := tls.Dial("tcp", a.LocalAddr().String(), cfg)
		if err == nil {
			defer c.Close()
			c.Write([]byte{byte(noCause)})
			_, err = c.Read(make([]byte, 1))
		}
		if (err == nil) != (i == 0) {
			t.Errorf("change %d: %v", i, err)
		}
	}
}

func TestCallbackEndsOpenConnectionsWhenTheConfigurationChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca, network, revoked := certtest.NewCA("ca"), mem.NewNetwork(), time.Now().Add(time.Minute)
		theirs, before := ca.Issue(certtest.Member()), ca.Issue(certtest.Member()).Config(ca)
		after := before.Clone()
		after.VerifyConnection = func(s tls.ConnectionState) error {
			if s.VerifiedChains[0][0].Equal(theirs.Certificate) {
				return errors.New("revoked\n")
			}
			return nil
		}
		a := inMemory(t, network, 1, Config{TLS: func() *tls.Config {
			return map[bool]*tls.Config{true: before, false: after}[time.Now().Before(revoked)]
		}})
		b := inMemory(t, network, 2, fixed(theirs.Config(ca)))
		b.reaches(t, a, []byte{1})
		held := must(b.Dial(t.Context(), addr(1)))
		must(0, held.(*dialledStream).open())
		must(a.Accept()).SetDeadline(time.Time{})
		if _, err := held.Read(make([]byte, 1)); err == nil || time.Since(revoked) < 0 || time.Since(revoked) > 2*time.Second {
			t.Errorf("the stream ends %v after the change: %v", time.Since(revoked), err)
		}
		synctest.Wait()
		b.WriteTo([]byte{1}, addr(1))
		time.Sleep(time.Second)
		if got, want := concern.Join(a.Status().Certificate), fmt.Sprint(addr(2).Addr(), ` has a certificate that is refused: "revoked\n"`); got != want || len(a.got) > 0 {
			t.Errorf("%q, want %q", got, want)
		}
	})
}

func TestAccessEndsWithTheCA(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		template := certtest.CA("ca")
		template.NotAfter = time.Now().Add(time.Hour)
		ca, network := (*certtest.Cert)(nil).Issue(template), mem.NewNetwork()
		a, b := inMemory(t, network, 1, member(ca)), inMemory(t, network, 2, member(ca))
		if a.reaches(t, b, []byte{1}); !a.Status().Expiry.Equal(ca.NotAfter) {
			t.Errorf("expiry: %v", a.Status().Expiry)
		}
		time.Sleep(time.Hour + 2*time.Second)
		if s := a.Status(); s.Conns > 0 || !strings.Contains(s.Unusable, "CA expired") || !s.Expiry.Equal(ca.NotAfter) {
			t.Errorf("%+v", s)
		}
	})
}
