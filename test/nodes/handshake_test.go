package nodes

import (
	"crypto/tls"
	"io"
	"net"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/certtest"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/transport/mem"
)

func TestFailedHandshakeWithASeedIsNotBlamedOnTheClusterName(t *testing.T) {
	t.Parallel()
	for want, serve := range map[string]func(net.Conn, *tls.Config){
		"MTU":                   func(c net.Conn, _ *tls.Config) { io.Copy(io.Discard, c) },
		"closes the connection": func(c net.Conn, _ *tls.Config) { c.Read(make([]byte, 4096)) },
		"proxy that ends TLS":   func(c net.Conn, cfg *tls.Config) { io.Copy(io.Discard, tls.Server(c, cfg)) },
		"does not look like a TLS handshake": func(c net.Conn, _ *tls.Config) {
			c.Read(make([]byte, 4096))
			io.WriteString(c, "HTTP/1.1 400 Bad Request\r\n\r\n")
		},
		"protocol version": func(c net.Conn, _ *tls.Config) { tls.Server(c, &tls.Config{MaxVersion: tls.VersionTLS12}).Handshake() },
	} {
		t.Run(want, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ca, network := certtest.NewCA("ca"), mem.NewNetwork()
				own := ca.Issue(certtest.Member())
				seed, err := network.Listen(netip.MustParseAddrPort(parttest.Addr(0)))
				assert.Must(t, err)
				defer seed.Close()
				go func() {
					for c, err := seed.Accept(); err == nil; c, err = seed.Accept() {
						go func() { defer c.Close(); serve(c, own.Config(ca)) }()
					}
				}()
				n := nodetest.Start(t, network, parttest.Addr(1), nodetest.Seeds(parttest.Addr(0)), nodetest.OverTLS(t, own, ca))
				time.Sleep(15 * time.Second)
				if text := problemText(n, selkie.ProblemNoSeed); !strings.Contains(text, want) || strings.Contains(text, "another cluster name") || n.Ready() == nil {
					t.Errorf("the problem is %q, and the readiness %v", text, n.Ready())
				}
			})
		})
	}
}
