package selkiehttp_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/certtest"
)

// A secureServer has a certificate for web from a private CA, and counts its connections.
type secureServer struct {
	addr   netip.AddrPort
	roots  *x509.CertPool
	opened atomic.Int32
}

func serveSecurely(t *testing.T, h http.HandlerFunc) *secureServer {
	t.Helper()
	ca := certtest.NewCA("ca")
	template := certtest.Member()
	template.DNSNames = []string{"web"}
	config := ca.Issue(template).Config(ca)
	secure := &secureServer{roots: config.RootCAs}
	s := httptest.NewUnstartedServer(h)
	s.EnableHTTP2 = true
	s.TLS = &tls.Config{Certificates: config.Certificates, NextProtos: []string{"h2", "http/1.1"}}
	s.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			secure.opened.Add(1)
		}
	}
	s.StartTLS()
	t.Cleanup(s.Close)
	secure.addr = addrOf(s)
	return secure
}

func TestBaseKeepsItsDialersAndProtocolAndIsNotChanged(t *testing.T) {
	server := serveSecurely(t, func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.Proto) })
	trust := func() *tls.Config { return &tls.Config{RootCAs: server.roots} }
	var dials atomic.Int32
	dial := func(network, at string) (net.Conn, error) {
		dials.Add(1)
		return new(net.Dialer).DialContext(t.Context(), network, at)
	}
	dialContext := func(_ context.Context, network, at string) (net.Conn, error) { return dial(network, at) }
	dialTLS := func(_ context.Context, network, at string) (net.Conn, error) {
		conn, err := dial(network, at)
		return tls.Client(conn, &tls.Config{RootCAs: server.roots, ServerName: "web"}), err
	}
	for name, c := range map[string]struct {
		base  *http.Transport
		proto string
		dials int32
	}{
		"a CA":           {&http.Transport{TLSClientConfig: trust()}, "HTTP/1.1", 0},
		"HTTP/2":         {&http.Transport{TLSClientConfig: trust(), ForceAttemptHTTP2: true}, "HTTP/2.0", 0},
		"DialContext":    {&http.Transport{TLSClientConfig: trust(), DialContext: dialContext}, "HTTP/1.1", 2},
		"Dial":           {&http.Transport{TLSClientConfig: trust(), Dial: dial}, "HTTP/1.1", 2}, //nolint:staticcheck // Programs still set Dial.
		"DialTLSContext": {&http.Transport{DialTLSContext: dialTLS}, "HTTP/1.1", 2},
		"no kept ones":   {&http.Transport{TLSClientConfig: trust(), DialContext: dialContext, MaxIdleConnsPerHost: -1}, "HTTP/1.1", 4},
	} {
		dials.Store(0)
		c.base.CloseIdleConnections() // net/http completes a transport at its first use.
		before := fmt.Sprintf("%+v %+v", c.base, c.base.TLSClientConfig)
		transport := transportTo(t, server.addr)
		transport.Base = c.base
		for range 2 {
			for range 2 {
				answer, err := call(t.Context(), transport, http.MethodGet, "https://web/", nil)
				assert.Must(t, err)
				assert.Equal(t, "protocol with "+name, answer[0], c.proto)
			}
			transport.CloseIdleConnections()
		}
		assert.Equal(t, "dials with "+name, dials.Load(), c.dials)
		assert.Equal(t, "base with "+name, fmt.Sprintf("%+v %+v", c.base, c.base.TLSClientConfig), before)
	}
}

func TestPrivateCAKeepsTheConnectionsOfABurst(t *testing.T) {
	const burst = 10
	var arrived sync.WaitGroup
	server := serveSecurely(t, func(http.ResponseWriter, *http.Request) {
		arrived.Done()
		arrived.Wait()
	})
	transport := transportTo(t, server.addr)
	transport.Base = &http.Transport{TLSClientConfig: &tls.Config{RootCAs: server.roots}}
	for range 2 {
		arrived.Add(burst)
		var requests sync.WaitGroup
		for range burst {
			requests.Go(func() {
				_, err := call(t.Context(), transport, http.MethodGet, "https://web/", nil)
				if err != nil {
					t.Error(err)
				}
			})
		}
		requests.Wait()
	}
	assert.Equal(t, "connections", server.opened.Load(), burst)
}
