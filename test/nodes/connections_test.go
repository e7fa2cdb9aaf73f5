package nodes

import (
	"bytes"
	"crypto/fips140"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/certtest"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/mem"
	"github.com/selkie-go/selkie/transport/sealed"
	"github.com/selkie-go/selkie/transport/tcp"
)

func problemText(n *selkie.Node, kind selkie.ProblemKind) string {
	for _, p := range n.Problems() {
		if p.Kind == kind {
			return p.Text
		}
	}
	return ""
}

func wantProblemText(t *testing.T, n *selkie.Node, kind selkie.ProblemKind, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(problemText(n, kind), part) {
			t.Errorf("%v lacks a problem %q with %q: %v", n.Self(), kind, part, n.Problems())
		}
	}
}

// wantDataToTravel sends messages, a broadcast and an entry of a map from one node to another.
func wantDataToTravel(t *testing.T, from, to *selkie.Node) {
	t.Helper()
	go func() {
		for m := range to.Receive(t.Context()) {
			if string(m.Payload) == "to all" {
				to.Map("m").Set("broadcast", m.Payload)
			}
			m.Respond(m.Payload)
		}
	}()
	for _, size := range []int{0, 1200, 70_000, 1 << 20} {
		question := bytes.Repeat([]byte("q"), size)
		if answer, err := from.Request(t.Context(), to.Self().ID, question); err != nil || !bytes.Equal(answer, question) {
			t.Errorf("a request of %d bytes: an answer of %d, %v", size, len(answer), err)
		}
	}
	assert.Must(t, from.Broadcast([]byte("to all")))
	for e := range from.Map("m").Watch(t.Context()) {
		if string(e.Value) == "to all" {
			return
		}
	}
}

func TestEverythingWorksOverConnections(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ isTLS, hasKey bool }{{false, false}, {false, true}, {true, false}, {true, true}} {
		synctest.Test(t, func(t *testing.T) {
			const size = 6
			ca, network := certtest.NewCA("ca"), mem.NewNetwork()
			nodes := nodetest.ClusterOver(t, network, size, func(int) func(*selkie.Config) {
				return func(cfg *selkie.Config) {
					if c.hasKey {
						cfg.Keys = []selkie.Key{parttest.KeyA}
					}
					if c.isTLS {
						nodetest.OverTLS(t, ca.Issue(certtest.Member()), ca)(cfg)
					} else {
						nodetest.OverTCP(t, tcp.Config{})(cfg)
					}
				}
			})
			wantDataToTravel(t, nodes[1], nodes[2])
			time.Sleep(time.Minute)
			nodetest.WantCalm(t, nodes)
			stats, want := nodes[1].Stats(), map[bool]int{true: size - 1, false: 2 * (size - 1)}[c.isTLS]
			if stats.Connections != want || stats.SendErrors > 0 || stats.CertificateExpiry.IsZero() == c.isTLS || network.Stats().Sent > 0 {
				t.Errorf("%+v: %d connections, %d errors, expiry %v, %d datagrams",
					c, stats.Connections, stats.SendErrors, stats.CertificateExpiry, network.Stats().Sent)
			}
			events := nodetest.Record(t, nodes[0])
			assert.Must(t, errors.Join(nodes[3].Leave(t.Context()), nodes[3].Close()))
			time.Sleep(5 * time.Second)
			if about := events.About(parttest.Addr(3)); len(about) != 1 || about[0].Kind != selkie.EventLeft {
				t.Errorf("%+v: events of a member that leaves: %v", c, about)
			}
		})
	}
}

func TestEachFaultOfACertificateIsNamedOnBothSides(t *testing.T) {
	t.Parallel()
	long.Only(t)
	for name, c := range map[string]struct {
		change       func(*x509.Certificate)
		isOfOtherCA  bool
		there, where string // at the good member, and at the other
	}{
		"unknown CA": {isOfOtherCA: true, there: "unknown CA", where: "unknown CA"},
		"wrong name": {change: func(c *x509.Certificate) { c.DNSNames = []string{"*.example.com"} }, there: "wrong name", where: "wrong name"},
		"expired":    {change: func(c *x509.Certificate) { c.NotAfter = time.Now().Add(-time.Second) }, there: "expired at", where: "expired at"},
		"too early":  {change: func(c *x509.Certificate) { c.NotBefore = time.Now().Add(time.Hour) }, there: "not valid before", where: "not valid before"},
		"one usage":  {change: func(c *x509.Certificate) { c.ExtKeyUsage = c.ExtKeyUsage[:1] }, there: "clientAuth", where: "clientAuth"},
	} {
		for _, seed := range []int{0, 1} { // the good member, or the other
			t.Run(fmt.Sprint(name, seed), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					ca, network, template := certtest.NewCA("ca"), mem.NewNetwork(), certtest.Member()
					issuer := ca
					if c.isOfOtherCA {
						issuer = certtest.NewCA("ca") // only its key differs
					} else {
						c.change(&template)
					}
					nodes := []*selkie.Node{
						nodetest.Start(t, network, parttest.Addr(0), nodetest.Seeds(parttest.Addr(seed)), nodetest.OverTLS(t, ca.Issue(certtest.Member()), ca)),
						nodetest.Start(t, network, parttest.Addr(1), nodetest.Seeds(parttest.Addr(seed)), nodetest.OverTLS(t, issuer.Issue(template), issuer, ca)),
					}
					time.Sleep(5 * time.Second)
					wantProblemText(t, nodes[0], selkie.ProblemCertificate, c.there, "10.0.0.2")
					wantProblemText(t, nodes[1], selkie.ProblemCertificate, c.where, "10.0.0.1")
					time.Sleep(time.Minute)
					joiner := nodes[1-seed]
					if text := problemText(joiner, selkie.ProblemNoSeed); !strings.Contains(text, "certificate") || strings.Contains(text, "another key") {
						t.Errorf("the joiner says: %s", text)
					}
					if nodetest.WantStates(t, nodes[0], selkie.Alive, 1); joiner.Ready() == nil || !c.isOfOtherCA && nodes[1].Ready() == nil {
						t.Error("a member is ready")
					}
				})
			})
		}
	}
}

func TestAccessEndsWithTheCertificateAndReturnsWithTheNext(t *testing.T) {
	t.Parallel()
	long.Only(t)
	synctest.Test(t, func(t *testing.T) {
		ca, dir, short := certtest.NewCA("ca"), t.TempDir(), certtest.Member()
		short.NotAfter = time.Now().Add(time.Minute)
		nodes := nodetest.ClusterOver(t, mem.NewNetwork(), 3, func(i int) func(*selkie.Config) {
			if i == 2 {
				// It does not notice the end itself.
				cfg := nodetest.WithFiles(t, dir, ca.Issue(short), ca)
				return nodetest.OverTCP(t, tcp.Config{TLS: func() *tls.Config { return stopClock(cfg.TLS(), short.NotAfter) }})
			}
			return nodetest.OverTLS(t, ca.Issue(certtest.Member()), ca)
		})
		time.Sleep(10 * time.Second)
		for _, n := range nodes {
			wantProblemText(t, n, selkie.ProblemCertificate, "about to expire")
			assert.Equal(t, "overdue", n.Stats().CertificateOverdue, n == nodes[2])
		}
		time.Sleep(time.Until(short.NotAfter) + 2*time.Second)
		before := nodes[2].Stats().PacketsReceived
		assert.Equal(t, "connections of the expired member", nodes[2].Stats().Connections, 0)
		time.Sleep(8 * time.Second)
		for _, n := range nodes {
			wantProblemText(t, n, selkie.ProblemCertificate, "expired")
		}
		time.Sleep(time.Minute)
		nodetest.WantState(t, nodes[0], parttest.Addr(2), selkie.Down)
		assert.Equal(t, "datagrams that it has received", nodes[2].Stats().PacketsReceived, before)

		ca.Issue(certtest.Member()).Write(dir, ca)
		nodetest.Settle(t, nodes, func(n *selkie.Node) bool { return nodetest.Count(n, selkie.Alive) == 3 && len(n.Problems()) == 0 })
		for _, n := range nodes {
			nodetest.WantStates(t, n, selkie.Alive, 3)
			assert.Equal(t, "problems", n.Problems(), nil)
		}
	})
}

// stopClock returns a configuration whose clock stops at a time.
func stopClock(cfg *tls.Config, at time.Time) *tls.Config {
	cfg = cfg.Clone()
	cfg.Time = func() time.Time { return slices.MinFunc([]time.Time{time.Now(), at}, time.Time.Compare) }
	return cfg
}

func TestCertificatesAndTheCAAreReplacedWithoutASuspicion(t *testing.T) {
	t.Parallel()
	long.Only(t)
	synctest.Test(t, func(t *testing.T) {
		old, next, network := certtest.NewCA("old"), certtest.NewCA("next"), mem.NewNetwork()
		var dirs []string
		var certs []*certtest.Cert
		nodes := nodetest.ClusterOver(t, network, 8, func(i int) func(*selkie.Config) {
			dirs, certs = append(dirs, t.TempDir()), append(certs, old.Issue(certtest.Member()))
			return nodetest.OverTCP(t, nodetest.WithFiles(t, dirs[i], certs[i], old))
		})
		late := nodetest.Start(t, network, parttest.Addr(8), nodetest.Seeds(parttest.Addr(0)), nodetest.OverTLS(t, old.Issue(certtest.Member()), old, next))
		for _, step := range []func(i int){
			func(i int) { certs[i].Write(dirs[i], old, next) },
			func(i int) { certs[i] = next.Issue(certtest.Member()); certs[i].Write(dirs[i], old, next) },
		} {
			for i := range nodes {
				step(i)
				time.Sleep(300 * time.Millisecond)
			}
			time.Sleep(10 * time.Second)
			nodetest.WantCalm(t, append(nodes, late))
		}
		assert.Equal(t, "expiry", nodes[0].Stats().CertificateExpiry, certs[0].NotAfter)
		for i := range nodes {
			certs[i].Write(dirs[i], next)
		}
		time.Sleep(2 * time.Second)
		assert.Equal(t, "connections of a member of the old CA", late.Stats().Connections, 0)
		late.Close()
		time.Sleep(6 * time.Minute)
		nodetest.WantCalm(t, nodes)
	})
}

func TestFilesThatDoNotParseLeaveTheOldOnesInUse(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ca, network, dir := certtest.NewCA("ca"), mem.NewNetwork(), t.TempDir()
		own := ca.Issue(certtest.Member())
		seed := nodetest.Start(t, network, parttest.Addr(0), nodetest.OverTCP(t, nodetest.WithFiles(t, dir, own, ca)))
		assert.Must(t, os.WriteFile(dir+"/tls.key", ca.KeyPEM(), 0o600))
		time.Sleep(6 * time.Second)
		wantProblemText(t, seed, selkie.ProblemCertificate, "stay in use", "does not match")
		assert.Must(t, nodetest.Start(t, network, parttest.Addr(1), nodetest.OverTLS(t, own, ca)).Join(t.Context(), parttest.Addr(0)))
		own.Write(dir, ca)
		time.Sleep(3 * time.Second)
		assert.Equal(t, "problems", seed.Problems(), nil)
	})
}

func TestCertificateThatWouldBeRefusedReplacesNoneThatWorks(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ca, next, dirs := certtest.NewCA("ca"), certtest.NewCA("next"), []string{t.TempDir(), t.TempDir()}
		nodes := nodetest.ClusterOver(t, mem.NewNetwork(), 2, func(i int) func(*selkie.Config) {
			return nodetest.OverTCP(t, nodetest.WithFiles(t, dirs[i], ca.Issue(certtest.Member()), ca))
		})
		early := certtest.Member()
		early.NotBefore, early.NotAfter = time.Now().Add(time.Minute), early.NotAfter.Add(time.Hour)
		ca.Issue(early).Write(dirs[0], ca)
		next.Issue(certtest.Member()).Write(dirs[1], ca)
		time.Sleep(30 * time.Second)
		wantProblemText(t, nodes[0], selkie.ProblemCertificate, "stay in use", "not valid before")
		wantProblemText(t, nodes[1], selkie.ProblemCertificate, "stay in use", "unknown CA")
		ca.Issue(certtest.Member()).Write(dirs[1], ca)
		time.Sleep(40 * time.Second)
		nodetest.WantCalm(t, nodes)
		if expiry := nodes[0].Stats().CertificateExpiry; early.NotAfter.Sub(expiry).Abs() > time.Second {
			t.Errorf("the certificate in use expires at %v", expiry)
		}
	})
}

func TestClusterAndKeyAreComparedOverTLS(t *testing.T) {
	t.Parallel()
	for want, other := range map[string]func(*selkie.Config){
		"another cluster": func(c *selkie.Config) { c.Cluster = "other" },
		"uses key":        nodetest.WithKeys(parttest.KeyA),
	} {
		synctest.Test(t, func(t *testing.T) {
			ca, network := certtest.NewCA("ca"), mem.NewNetwork()
			a := nodetest.Start(t, network, parttest.Addr(0), nodetest.Seeds(parttest.Addr(1)), nodetest.OverTLS(t, ca.Issue(certtest.Member()), ca))
			b := nodetest.Start(t, network, parttest.Addr(1), nodetest.Seeds(parttest.Addr(0)), nodetest.OverTLS(t, ca.Issue(certtest.Member()), ca), other)
			time.Sleep(20 * time.Second)
			wantProblemText(t, a, selkie.ProblemRefused, want)
			for _, n := range []*selkie.Node{a, b} {
				if nodetest.WantStates(t, n, selkie.Alive, 1); n.Stats().StreamsRefused == 0 || n.Ready() == nil {
					t.Errorf("%s: %v is ready, or has refused no stream", want, n.Self())
				}
			}
		})
	}
}

func TestMemberWithAWrongAddressIsNotReadyOverTLS(t *testing.T) {
	t.Parallel()
	long.Only(t)
	for _, wrong := range []string{"10.0.0.99:7946", "10.0.0.4:7947", parttest.Addr(1)} {
		synctest.Test(t, func(t *testing.T) {
			ca, network := certtest.NewCA("ca"), mem.NewNetwork()
			option := func(int) func(*selkie.Config) { return nodetest.OverTLS(t, ca.Issue(certtest.Member()), ca) }
			nodetest.ClusterOver(t, network, 3, option)
			n := nodetest.Start(t, network, parttest.Addr(3), nodetest.Seeds(parttest.Addr(0)), option(3), func(c *selkie.Config) { c.Advertise = wrong })
			time.Sleep(time.Minute)
			if text := problemText(n, selkie.ProblemUnreachable); n.Ready() == nil || text == "" || strings.Contains(text, "UDP") {
				t.Errorf("%s: %v, %v", wrong, n.Ready(), n.Problems())
			}
		})
	}
}

// Each would be one more handshake for members that are overloaded by those of a mass join.
func TestNoStreamRepeatsADatagramOverConnections(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		nodes := nodetest.ClusterOver(t, network, 3, func(int) func(*selkie.Config) { return nodetest.OverTCP(t, tcp.Config{}) })
		network.Change(func(n *mem.Network) {
			n.CutStream = func(_, to netip.AddrPort) bool { return to == nodes[2].Self().Addr() }
		})
		nodes[2].Close()
		time.Sleep(time.Minute)
		if s := nodes[0].Stats(); s.StreamProbes > 0 || nodetest.Count(nodes[0], selkie.Alive) != 2 {
			t.Errorf("%d probes over streams, %d members alive", s.StreamProbes, nodetest.Count(nodes[0], selkie.Alive))
		}
	})
}

func TestLimitOfConnectionsIsAProblem(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes := nodetest.ClusterOver(t, mem.NewNetwork(), 6, func(int) func(*selkie.Config) { return nodetest.OverTCP(t, tcp.Config{MaxConns: 3}) })
		time.Sleep(time.Minute)
		for _, n := range nodes {
			nodetest.WantStates(t, n, selkie.Alive, 6)
			if wantProblemText(t, n, selkie.ProblemConnections, "limit of 3"); n.Stats().Connections > 3 {
				t.Errorf("%d connections", n.Stats().Connections)
			}
		}
	})
}

const sharedTLS = "TLS on a shared port"

// onSharedPort returns a transport, and the web server whose port it shares. That does not serve
// yet.
func onSharedPort(t *testing.T, ca *certtest.Cert) (*tcp.Transport, *http.Server, net.Listener) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	assert.Must(t, err)
	s := &http.Server{ErrorLog: log.New(io.Discard, "", 0), ReadHeaderTimeout: 900 * time.Millisecond} // before a caller on UDP gives up
	t.Cleanup(func() { _, _ = s.Close(), l.Close() })
	transport, err := tcp.Share(s, netip.MustParseAddrPort(l.Addr().String()), nodetest.WithFiles(t, t.TempDir(), ca.Issue(certtest.Member()), ca))
	assert.Must(t, err)
	return transport, s, l
}

// awaitText waits in real time until a text has a part.
func awaitText(t *testing.T, text func() string, part string) {
	t.Helper()
	for late := time.Now().Add(2 * time.Minute); !strings.Contains(text(), part); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(late) {
			t.Fatalf("want %q, got %q", part, text())
		}
	}
}

func TestFirstMemberOnASharedPortIsReadyOnlyWhileItsServerServesMembers(t *testing.T) {
	long.Only(t)
	ca := certtest.NewCA("ca")
	web := &tls.Config{Certificates: ca.Issue(certtest.Member()).Config().Certificates}
	serveTLS := func(s *http.Server, l net.Listener) { s.ServeTLS(l, "", "") }
	cases := []struct {
		serve, end func(*http.Server, net.Listener) // without an end it never serves members
		node       *selkie.Node
	}{
		{serve: serveTLS, end: func(s *http.Server, _ net.Listener) { s.Shutdown(t.Context()) }},
		{serve: serveTLS, end: func(_ *http.Server, l net.Listener) { l.Close() }},
		{serve: func(s *http.Server, l net.Listener) { s.Serve(tls.NewListener(l, s.TLSConfig)) }, end: func(s *http.Server, _ net.Listener) { s.Close() }},
		{serve: func(s *http.Server, l net.Listener) { s.Serve(tls.NewListener(l, web)) }},
		{serve: func(s *http.Server, l net.Listener) { s.Serve(l) }},
	}
	for i := range cases { // they wait together
		c := &cases[i]
		transport, server, l := onSharedPort(t, ca)
		n, err := selkie.Start(t.Context(), selkie.Config{Transport: struct{ *tcp.Transport }{transport}})
		assert.Must(t, err)
		t.Cleanup(func() { n.Close() })
		if c.node = n; n.Ready() == nil {
			t.Error("ready before the server serves")
		}
		go c.serve(server, l)
		if c.end != nil {
			awaitText(t, func() string { return fmt.Sprint(n.Ready()) }, "<nil>")
			c.end(server, l)
		}
	}
	for i, c := range cases {
		awaitText(t, func() string { return problemText(c.node, selkie.ProblemConnections) }, "whose port this member shares")
		if c.node.Ready() == nil {
			t.Errorf("case %d is ready", i)
		}
	}
}

// onLoopback starts a node on a real port.
func onLoopback(t *testing.T, transport string, ca *certtest.Cert, cfg selkie.Config) *selkie.Node {
	var err error
	switch at := netip.MustParseAddrPort("127.0.0.1:0"); transport {
	case "TLS":
		cfg.Transport, err = tcp.Listen(at, nodetest.WithFiles(t, t.TempDir(), ca.Issue(certtest.Member()), ca))
	case sharedTLS:
		shared, s, l := onSharedPort(t, ca)
		cfg.Transport = shared
		go s.ServeTLS(l, "", "")
	case "plain TCP":
		cfg.Transport, err = tcp.Listen(at, tcp.Config{})
	}
	assert.Must(t, err)
	n, err := selkie.Start(t.Context(), cfg)
	assert.Must(t, err)
	t.Cleanup(func() { n.Close() })
	return n
}

func TestAnotherTransportIsNamedOnBothSides(t *testing.T) {
	long.Only(t)
	ca, all, want := certtest.NewCA("ca"), []string{"UDP", "plain TCP", "TLS", sharedTLS}, make(map[*selkie.Node]string)
	kind := strings.NewReplacer(sharedTLS, "TLS").Replace
	for _, ours := range all {
		for _, theirs := range slices.DeleteFunc(slices.Clone(all), func(s string) bool { return kind(s) == kind(ours) }) {
			cfg := selkie.Config{Protocol: swim.Config{Period: 200 * time.Millisecond, RoundTrip: 100 * time.Millisecond}}
			seed := onLoopback(t, theirs, ca, cfg)
			cfg.Seeds = []string{seed.Self().Addr().String()}
			want[seed] = fmt.Sprintf("uses another transport, %s, but this member uses %s", kind(ours), kind(theirs))
			want[onLoopback(t, ours, ca, cfg)] = fmt.Sprintf("%s uses another transport, %s, but this member uses %s", cfg.Seeds[0], kind(theirs), kind(ours))
		}
	}
	for n, text := range want {
		awaitText(t, func() string { return problemText(n, selkie.ProblemRefused) }, text)
	}
}

func TestTLSWithoutAKeyRunsInFIPSOnlyMode(t *testing.T) {
	if !fips140.Enforced() {
		again := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
		again.Env = append(os.Environ(), "GODEBUG=fips140=only")
		if said, err := again.CombinedOutput(); err != nil {
			t.Errorf("%v: %s", err, said)
		}
		return
	}
	ca := certtest.NewCA("ca") // in real time: the entropy of this mode needs a clock that runs
	a, b := onLoopback(t, "TLS", ca, selkie.Config{DataDir: t.TempDir()}), onLoopback(t, "TLS", ca, selkie.Config{})
	assert.Must(t, b.Join(t.Context(), a.Self().Addr().String()))
	wantDataToTravel(t, b, a)
	for i, cfg := range []tcp.Config{{}, nodetest.WithFiles(t, t.TempDir(), ca.Issue(certtest.Member()), ca)} {
		transport, err := tcp.Listen(netip.MustParseAddrPort("127.0.0.1:0"), cfg)
		assert.Must(t, err)
		_, err = selkie.Start(t.Context(), selkie.Config{Transport: transport, Keys: []selkie.Key{parttest.KeyA}[:i]})
		assert.WantError(t, "plain TCP, or TLS with a key", err, sealed.ErrFIPSOnly)
	}
}
