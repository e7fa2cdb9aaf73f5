package prom

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"net/netip"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/certtest"
	"github.com/selkie-go/selkie/transport/mem"
	"github.com/selkie-go/selkie/transport/tcp"
)

// startTLS returns a node that admits everybody. Its certificate expires at the Unix time 4e9.
func startTLS(t *testing.T, network *mem.Network, at string, seeds ...string) *selkie.Node {
	t.Helper()
	check := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	template := &x509.Certificate{NotAfter: time.Unix(4e9, 0)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	check(err)
	cfg := &tls.Config{
		Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}, ClientAuth: tls.RequireAnyClientCert,
		InsecureSkipVerify: true, VerifyConnection: func(tls.ConnectionState) error { return nil },
	}
	conn, err := network.Listen(netip.MustParseAddrPort(at))
	check(err)
	transport, err := tcp.New(conn, tcp.Config{TLS: func() *tls.Config { return cfg }})
	check(err)
	node, err := selkie.Start(t.Context(), selkie.Config{Transport: transport, Seeds: seeds})
	check(err)
	t.Cleanup(func() { node.Close() })
	return node
}

func TestOnlyANodeWithTLSHasAnExpiry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network, r := mem.NewNetwork(), prometheus.NewPedanticRegistry()
		startTLS(t, network, "10.0.0.1:1")
		for label, node := range map[string]*selkie.Node{"tls": startTLS(t, network, "10.0.0.2:1", "10.0.0.1:1"), "udp": start(t, network, "10.0.0.3:1")} {
			prometheus.WrapRegistererWith(prometheus.Labels{"node": label}, r).MustRegister(NewCollector(node))
		}
		time.Sleep(10 * time.Second)
		text := scrape(t, r)
		for line, want := range map[string]bool{
			`selkie_certificate_expiry_seconds{node="tls"} 4e+09`: true, `selkie_connections{node="tls"} 1`: true,
			`selkie_certificate_overdue{node="tls"} 0`: true, `selkie_certificate_overdue{node="udp"}`: false,
			`selkie_certificate_expiry_seconds{node="udp"}`: false, `selkie_connections{node="udp"} 0`: true,
		} {
			if strings.Contains(text, line) != want {
				t.Errorf("want %s: %v, in\n%s", line, want, text)
			}
		}
	})
}

// startWithRevocation returns a node whose CA, named "example", has revoked one certificate.
func startWithRevocation(t *testing.T) *selkie.Node {
	t.Helper()
	ca := certtest.NewCA("example")
	certFile, keyFile, caFile := ca.Issue(certtest.Member()).Write(t.TempDir(), ca)
	assert.Must(t, os.WriteFile(caFile, append(ca.PEM(), ca.Revoke(ca.Issue(certtest.Member()))...), 0o600))
	files, err := tcp.Files(certFile, keyFile, caFile, certtest.Peer)
	assert.Must(t, err)
	conn, err := mem.NewNetwork().Listen(netip.MustParseAddrPort("10.0.0.1:1"))
	assert.Must(t, err)
	transport, err := tcp.New(conn, tcp.Config{TLS: files})
	assert.Must(t, err)
	node, err := selkie.Start(t.Context(), selkie.Config{Transport: transport})
	assert.Must(t, err)
	t.Cleanup(func() { assert.Must(t, node.Close()) })
	return node
}

func TestRevocationListsAreCounted(t *testing.T) {
	node, r := startWithRevocation(t), prometheus.NewPedanticRegistry()
	r.MustRegister(NewCollector(node))
	want := "\nselkie_revoked_certificates{digest=\"" + node.RevocationLists()[0].Digest + "\",issuer=\"CN=example\"} 1\n"
	if text := scrape(t, r); !strings.Contains(text, want) {
		t.Errorf("the metrics lack %q:\n%s", want, text)
	}
}
