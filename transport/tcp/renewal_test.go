package tcp

import (
	"crypto/elliptic"
	"crypto/fips140"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/certtest"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/pemfile"
	"github.com/selkie-go/selkie/transport/mem"
)

// wantContact checks for some seconds that every datagram and every new stream gets through, in
// both directions.
func wantContact(t *testing.T, a, b *end, seconds int) {
	t.Helper()
	for range seconds {
		time.Sleep(1010 * time.Millisecond)
		for _, pair := range [][2]*end{{a, b}, {b, a}} {
			began := time.Now()
			if pair[0].reaches(t, pair[1], []byte{1}); time.Since(began) >= patience || len(pair[0].broken) > 0 {
				t.Fatal("a datagram was lost, or a connection broke")
			}
			wantEcho(t, pair[0], pair[1])
		}
	}
}

func TestBadRenewalLeavesTheWorkingCertificateInUse(t *testing.T) {
	long.Only(t)
	below := func(change func(*x509.Certificate)) func(*certtest.Cert) *certtest.Cert {
		return func(ca *certtest.Cert) *certtest.Cert {
			middle := certtest.CA("middle")
			change(&middle)
			return ca.Issue(middle).Issue(certtest.Member())
		}
	}
	for name, issue := range map[string]func(*certtest.Cert) *certtest.Cert{
		"name constraints":   below(func(c *x509.Certificate) { c.PermittedDNSDomains = []string{"example.org"} }),
		"clients only":       below(func(c *x509.Certificate) { c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth} }),
		"servers only":       below(func(c *x509.Certificate) { c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth} }),
		"critical extension": below(func(c *x509.Certificate) { c.ExtraExtensions = []pkix.Extension{{Id: []int{1, 2, 3}, Critical: true}} }),
		"P-224":              func(ca *certtest.Cert) *certtest.Cert { return ca.IssueOn(elliptic.P224(), certtest.Member()) },
	} {
		inBubble(t, name, func(t *testing.T) {
			ca, network := certtest.NewCA("ca"), mem.NewNetwork()
			var cfg atomic.Pointer[tls.Config]
			cfg.Store(member(ca).TLS())
			a, b := withFiles(t, network, 1, ca.Issue(certtest.Member()), ca), inMemory(t, network, 2, Config{TLS: cfg.Load})
			issue(ca).Write(a.dir, ca)
			cfg.Store(issue(ca).Config(ca))
			wantContact(t, a.end, b, 5)
			a.wantProblem(t, "^older files stay in use")
			b.wantProblem(t, "^the previous certificate stays in use")
		})
	}
}

func TestRenewalThatIsNotTrustedYetLosesNothing(t *testing.T) {
	long.Only(t)
	for _, n := range []int{1, 3} { // the lower address wins a tie between connections
		for _, hasNAT := range []bool{false, true} {
			inBubble(t, fmt.Sprint(n, hasNAT), func(t *testing.T) {
				old, next, network := certtest.NewCA("old"), certtest.NewCA("next"), mem.NewNetwork()
				var cfg atomic.Pointer[tls.Config]
				cfg.Store(member(old).TLS())
				nat := &behindNAT{Conn: must(network.Listen(addr(2)))}
				if nat.gateway = nat.Conn; hasNAT {
					nat.gateway = must(network.Listen(addr(9)))
				}
				a, b := withFiles(t, network, n, old.Issue(certtest.Member()), old), endOf(t, must(New(nat, Config{TLS: cfg.Load})))
				wantContact(t, a.end, b, 1)
				for range 7 { // these are more renewals than a member remembers
					next.Issue(certtest.Member()).Write(a.dir, old, next)
					wantContact(t, a.end, b, 3)
				}
				a.wantProblem(t, "does not accept our new certificate")
				renewed := next.Issue(certtest.Member())
				cfg.Store(renewed.Config(old, next))
				wantContact(t, a.end, b, 10)
				cfg.Store(renewed.Config(next))
				wantContact(t, a.end, b, 3)
				before := nat.conns.Load()
				time.Sleep(time.Minute)
				if a.wantProblem(t, "^$"); nat.conns.Load() != before {
					t.Error("connections are still being replaced")
				}
			})
		}
	}
}

func TestNewcomerGetsTheCertificateThatItTrusts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old, next, third, network := certtest.NewCA("old"), certtest.NewCA("next"), certtest.NewCA("third"), mem.NewNetwork()
		a, b := withFiles(t, network, 1, old.Issue(certtest.Member()), old), withFiles(t, network, 2, old.Issue(certtest.Member()), old)
		renewed := next.Issue(certtest.Member())
		renewed.Write(a.dir, old, next)
		third.Issue(certtest.Member()).Write(b.dir, old, third)
		time.Sleep(2 * time.Second)
		a.reaches(t, b.end, []byte{1}) // each refuses the new certificate of the other
		for i, ca := range []*certtest.Cert{old, next} {
			a.reaches(t, inMemory(t, network, 10+i, member(ca)), []byte{1})
			inMemory(t, network, 20+i, member(ca)).reaches(t, a.end, []byte{1})
		}

		renewed.Write(a.dir, next) // the previous certificate goes with its CA
		time.Sleep(10 * time.Minute)
		wantApart(t, a.end, inMemory(t, network, 30, fixed(next.Issue(certtest.Member()).Config(old))), "refuses our certificate")
	})
}

func TestRenewalAtNineTenthsOfTheLifetimeIsNotOverdue(t *testing.T) {
	const day = 24 * time.Hour
	for _, lifetime := range []time.Duration{5 * time.Minute, time.Hour, day, 7 * day, 90 * day} {
		c := &x509.Certificate{NotBefore: time.Now(), NotAfter: time.Now().Add(lifetime)}
		if pemfile.IsExpiring(c, c.NotAfter.Add(-lifetime/11)) || !pemfile.IsExpiring(c, c.NotAfter.Add(-lifetime/25)) {
			t.Errorf("the warning for a lifetime of %v begins at the wrong time", lifetime)
		}
	}
}

func TestFIPSModeRefusesAWeakChainInBothDirections(t *testing.T) {
	if !fips140.Enabled() {
		again := exec.CommandContext(t.Context(), must(os.Executable()), "-test.run=^"+t.Name()+"$")
		again.Env = append(os.Environ(), "GODEBUG=fips140=on")
		if said, err := again.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, said)
		}
		return
	}
	ca := certtest.NewCA("ca") // not in virtual time, because the entropy source of FIPS mode needs a running clock
	weak := ca.IssueOn(elliptic.P224(), certtest.CA("weak")).Issue(certtest.Member())
	b := endOf(t, must(Listen(loopback, fixed(weak.Config(ca)))))
	b.wantProblem(t, "^this member.*FIPS")
	for _, a := range []*end{endOf(t, must(Listen(loopback, member(ca)))), onSharedPort(t, member(ca))} {
		if in, out := openStream(t, b, a), openStream(t, a, b); in == nil || !strings.Contains(fmt.Sprint(out), "FIPS") {
			t.Errorf("the errors are %v and %v", in, out)
		}
	}
}

func openStream(t *testing.T, from, to *end) error {
	c := must(from.Dial(t.Context(), to.LocalAddr()))
	defer c.Close()
	return c.(*dialledStream).open()
}

func onSharedPort(t *testing.T, cfg Config) *end {
	l, s := must(net.Listen("tcp", loopback.String())), &http.Server{ErrorLog: log.New(io.Discard, "", 0)}
	t.Cleanup(func() { s.Close() })
	e := endOf(t, must(Share(s, netip.MustParseAddrPort(l.Addr().String()), cfg)))
	go s.ServeTLS(l, "", "")
	return e
}

func TestSharedPortOffersThePreviousCertificate(t *testing.T) {
	old, next := certtest.NewCA("old"), certtest.NewCA("next")
	var cfg atomic.Pointer[tls.Config]
	cfg.Store(member(old).TLS())
	a, b := onSharedPort(t, Config{TLS: cfg.Load}), endOf(t, must(Listen(loopback, member(old))))
	b.reaches(t, a, []byte{1})
	cfg.Store(next.Issue(certtest.Member()).Config(old, next))
	wantEcho(t, b, a)
	wantEcho(t, a, b)
}

func TestRevokedMemberDoesNotReturnWithItsPreviousCertificate(t *testing.T) {
	for _, hasList := range []bool{false, true} {
		inBubble(t, fmt.Sprint(hasList), func(t *testing.T) {
			ca, network := certtest.NewCA("ca"), mem.NewNetwork()
			a, b := withFiles(t, network, 1, ca.Issue(certtest.Member()), ca), withFiles(t, network, 2, ca.Issue(certtest.Member()), ca)
			renewed := ca.Issue(certtest.Member())
			renewed.Write(b.dir, ca)
			wantContact(t, a.end, b.end, 3)
			if a.overwrite("ca.crt", ca.PEM(), ca.Revoke(renewed)); hasList {
				b.overwrite("ca.crt", ca.PEM(), ca.Revoke(renewed))
			}
			time.Sleep(2 * time.Second)
			for range 3 {
				wantApart(t, a.end, b.end, "revoked")
			}
		})
	}
}

// A member that could keep such connections but open no others would refute its suspicions for
// hours.
func TestExpiryAlsoEndsTheConnectionsThatHaveAnEarlierCertificate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old, next, network := certtest.NewCA("old"), certtest.NewCA("next"), mem.NewNetwork()
		a, b := withFiles(t, network, 1, old.Issue(certtest.Member()), old), withFiles(t, network, 2, old.Issue(certtest.Member()), old)
		wantContact(t, a.end, b.end, 1)
		short := certtest.Member()
		short.NotAfter = time.Now().Add(10 * time.Second)
		next.Issue(short).Write(a.dir, old, next)
		wantContact(t, a.end, b.end, 5) // b does not trust it, so the connection keeps the earlier one
		time.Sleep(time.Until(short.NotAfter) + 2*watchEvery)
		if open := a.Status().Conns; open != 0 {
			t.Errorf("%d connections are still open", open)
		}
	})
}
