package tcp

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/concern"
	"github.com/selkie-go/selkie/internal/dev/certtest"
	"github.com/selkie-go/selkie/transport/mem"
)

func filesOf(t *testing.T, own *certtest.Cert, cas ...*certtest.Cert) *tls.Config {
	cert, key, ca := own.Write(t.TempDir(), cas...)
	return must(Files(cert, key, ca, certtest.Peer))()
}

// wantApart checks that no datagram passes in either direction, and that the first end says why.
func wantApart(t *testing.T, a, b *end, why string) {
	t.Helper()
	for _, pair := range [][2]*end{{b, a}, {a, b}} {
		must(0, pair[0].WriteTo([]byte{1}, pair[1].LocalAddr()))
		time.Sleep(5 * time.Second)
		if text := concern.Join(a.Status().Certificate); len(pair[1].got) > 0 || !strings.Contains(text, why) {
			t.Errorf("%d datagrams have reached %v; the problem is %q", len(pair[1].got), pair[1].LocalAddr(), text)
		}
	}
}

// lenient returns the settings of a member that admits anybody.
func lenient(own *certtest.Cert) Config {
	cfg := own.Config()
	cfg.InsecureSkipVerify, cfg.ClientAuth, cfg.ClientCAs, cfg.RootCAs = true, tls.RequireAnyClientCert, nil, nil
	cfg.VerifyPeerCertificate = func([][]byte, [][]*x509.Certificate) error { return nil }
	return fixed(cfg)
}

func TestCallbackOfAProgramRemovesNoCheck(t *testing.T) {
	for _, why := range []string{"unknown CA", "wrong name"} {
		synctest.Test(t, func(t *testing.T) {
			ca, network, template := certtest.NewCA("ca"), mem.NewNetwork(), certtest.Member()
			cfg := filesOf(t, ca.Issue(template), ca).Clone()
			cfg.VerifyConnection = func(tls.ConnectionState) error { return nil }
			cfg.VerifyPeerCertificate = func([][]byte, [][]*x509.Certificate) error { return nil }
			if why == "wrong name" {
				template.DNSNames = []string{"printer.example.com"}
			} else {
				ca = nil
			}
			wantApart(t, inMemory(t, network, 1, fixed(cfg)), inMemory(t, network, 2, lenient(ca.Issue(template))), why)
		})
	}
}

func TestAccessEndsWithTheCAOfTheOtherSide(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		template := certtest.CA("old")
		template.NotAfter = time.Now().Add(time.Hour)
		old, next, network := (*certtest.Cert)(nil).Issue(template), certtest.NewCA("next"), mem.NewNetwork()
		a := inMemory(t, network, 1, fixed(filesOf(t, next.Issue(certtest.Member()), old, next)))
		b := inMemory(t, network, 2, lenient(old.Issue(certtest.Member())))
		b.reaches(t, a, []byte{1})
		time.Sleep(time.Hour - time.Minute)
		if !strings.Contains(concern.Join(a.Status().Certificate), "whose CA is about to expire") {
			t.Errorf("the problem is %q", concern.Join(a.Status().Certificate))
		}
		time.Sleep(time.Minute + 2*time.Second)
		wantApart(t, a, b, "CA expired")
	})
}

func TestAccessEndsWhileTheSourceHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca, network, short := certtest.NewCA("ca"), mem.NewNetwork(), certtest.Member()
		short.NotAfter = time.Now().Add(time.Hour)
		cfg, hangs := ca.Issue(certtest.Member()).Config(ca), time.Now().Add(time.Minute)
		a := inMemory(t, network, 1, Config{TLS: func() *tls.Config {
			if time.Now().After(hangs) {
				<-t.Context().Done()
			}
			return cfg
		}})
		b := inMemory(t, network, 2, lenient(ca.Issue(short)))
		b.reaches(t, a, []byte{1})
		time.Sleep(time.Hour + 2*time.Second)
		wantApart(t, a, b, "expired")
		must(0, a.Close())
	})
}

func TestCallerThatNamesAnotherHostGetsNoDatagrams(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca, network := certtest.NewCA("ca"), mem.NewNetwork()
		a, b, copied := inMemory(t, network, 1, member(ca)), inMemory(t, network, 2, member(ca)), inMemory(t, network, 3, member(ca))
		node := *copied.node.Load()
		node.Addr = b.LocalAddr
		copied.Attach(node)
		must(0, copied.WriteTo([]byte{3}, addr(1)))
		<-a.got
		a.reaches(t, b, []byte{1})
	})
}

func TestMemberBehindANATNeedsOneHandshakeInEachDirection(t *testing.T) {
	for _, hidden := range []int{1, 3} { // with the lower address, and with the higher
		synctest.Test(t, func(t *testing.T) {
			ca, network := certtest.NewCA("ca"), mem.NewNetwork()
			nat := &behindNAT{Conn: must(network.Listen(addr(hidden))), gateway: must(network.Listen(addr(9)))}
			a, b := endOf(t, must(New(nat, member(ca)))), inMemory(t, network, 2, member(ca))
			for range 20 {
				a.reaches(t, b, []byte{1})
				b.reaches(t, a, []byte{2})
				time.Sleep(100 * time.Millisecond)
			}
			if n := nat.conns.Load(); n != 2 {
				t.Errorf("%d connections", n)
			}
		})
	}
}

// A behindNAT dials from another address than its own, and counts its connections.
type behindNAT struct {
	*mem.Conn
	gateway *mem.Conn
	conns   atomic.Int32
}

func (n *behindNAT) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	n.conns.Add(1)
	return n.gateway.Dial(ctx, to)
}

func (n *behindNAT) Accept() (net.Conn, error) {
	defer n.conns.Add(1)
	return n.Conn.Accept()
}

func TestPausedPeersDelayANewConnectionOnlyBriefly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca, network := certtest.NewCA("ca"), mem.NewNetwork()
		a, b := inMemory(t, network, 1, member(ca)), inMemory(t, network, 2, member(ca))
		for i := range maxHandshakes {
			must(network.Listen(addr(10 + i)))
			must(0, a.WriteTo([]byte{1}, addr(10+i)))
		}
		synctest.Wait()
		began := time.Now()
		if a.reaches(t, b, []byte{1}); time.Since(began) > turn {
			t.Errorf("it took %v", time.Since(began))
		}
	})
}
