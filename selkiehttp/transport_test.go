package selkiehttp_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/netip"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/certtest"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/selkiehttp"
	"github.com/selkie-go/selkie/transport/mem"
)

// echo answers with the server's address, the Host header and the body.
func echo(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	fmt.Fprint(w, r.Context().Value(http.LocalAddrContextKey), " ", r.Host, " ", string(body))
}

func addrOf(s *httptest.Server) netip.AddrPort {
	return netip.MustParseAddrPort(s.Listener.Addr().String())
}

func serve(t *testing.T, h http.HandlerFunc) netip.AddrPort {
	t.Helper()
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	return addrOf(s)
}

// closedPort returns an address that refuses connections. Its port stays taken, as that of an
// outgoing connection.
func closedPort(t *testing.T) netip.AddrPort {
	t.Helper()
	conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", serve(t, echo).String())
	assert.Must(t, err)
	t.Cleanup(func() { assert.Must(t, conn.Close()) })
	return netip.MustParseAddrPort(conn.LocalAddr().String())
}

// transportTo returns a transport whose node offers web at some addresses.
func transportTo(t *testing.T, addrs ...netip.AddrPort) *selkiehttp.Transport {
	t.Helper()
	node := nodetest.Start(t, mem.NewNetwork(), "10.0.0.1:7946", func(c *selkie.Config) {
		for _, at := range addrs {
			c.Services = append(c.Services, selkie.Service{Name: "web", Addr: at})
		}
	})
	transport := &selkiehttp.Transport{Node: node}
	t.Cleanup(transport.CloseIdleConnections)
	return transport
}

// call returns the words of the answer.
func call(ctx context.Context, transport http.RoundTripper, method, target string, body io.Reader) ([]string, error) {
	request, err := http.NewRequestWithContext(ctx, method, target, body)
	if err != nil {
		return nil, err
	}
	return answerTo(request, transport)
}

// answerTo sends a request, and returns the words of the answer.
func answerTo(request *http.Request, transport http.RoundTripper) ([]string, error) {
	response, err := (&http.Client{Transport: transport}).Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	return strings.Fields(string(text)), err
}

func TestRequestsAreBalancedAlthoughConnectionsAreKept(t *testing.T) {
	transport, counts := transportTo(t, serve(t, echo)), make(map[string]int)
	_, err := call(t.Context(), transport, http.MethodGet, "http://web/", nil)
	assert.Must(t, err)
	services := []selkie.Service{{Name: "web", Addr: nodetest.Usable(transport.Node, "web")[0]}, {Name: "web", Addr: serve(t, echo)}}
	assert.Must(t, transport.Node.SetServices(services))
	for range 200 {
		answer, err := call(t.Context(), transport, http.MethodGet, "http://web/", nil)
		assert.Must(t, err)
		assert.Equal(t, "Host", answer[1], "web")
		counts[answer[0]]++
	}
	for _, s := range services {
		if counts[s.Addr.String()] < 50 {
			t.Errorf("the requests went to %v", counts)
		}
	}
}

func TestKeyGoesToItsFirstEndpointThatAcceptsConnections(t *testing.T) {
	closed := closedPort(t)
	transport := transportTo(t, serve(t, echo), serve(t, echo), closed)
	transport.Key = func(r *http.Request) string { return r.URL.Path }
	set, err := transport.Node.Resolve(t.Context(), "web")
	assert.Must(t, err)
	for i := range 30 {
		key := fmt.Sprint("/", i)
		order := set.ForKey(key, 2)
		if order[0].Addr == closed {
			order = order[1:]
		}
		answer, err := call(t.Context(), transport, http.MethodGet, "http://web"+key, nil)
		assert.Must(t, err)
		assert.Equal(t, "server of "+key, answer[0], order[0].Addr.String())
	}
}

// A stream is a body that cannot be read again, and that counts how often it is closed.
type stream struct {
	io.Reader
	closed atomic.Int32
}

func (s *stream) Read(p []byte) (int, error) {
	if s.closed.Load() > 0 {
		return 0, io.ErrClosedPipe
	}
	return s.Reader.Read(p)
}

func (s *stream) Close() error {
	s.closed.Add(1)
	return nil
}

func TestBodySurvivesConnectionsThatFail(t *testing.T) {
	transport := transportTo(t, closedPort(t), closedPort(t), serve(t, echo))
	for range 20 {
		for _, body := range []io.Reader{strings.NewReader("hello"), &stream{Reader: strings.NewReader("hello")}} {
			answer, err := call(t.Context(), transport, http.MethodPost, "http://web/", body)
			assert.Must(t, err)
			assert.Equal(t, "body", answer[2], "hello")
		}
	}
}

func TestBodyIsClosedIfNoEndpointIsReached(t *testing.T) {
	transport := transportTo(t, closedPort(t), closedPort(t))
	for target, isEmpty := range map[string]bool{"http://web/": false, "http://db/": true} {
		body := &stream{Reader: strings.NewReader("hello")}
		_, err := call(t.Context(), transport, http.MethodPost, target, body)
		if err == nil || errors.Is(err, selkiehttp.ErrNoEndpoint) != isEmpty || body.closed.Load() != 1 {
			t.Errorf("%s: the body was closed %d times, and the error is %v", target, body.closed.Load(), err)
		}
	}
}

// The server is killed just as a request arrives on a kept connection.
func TestOnlyAnIdempotentRequestIsRepeatedElsewhere(t *testing.T) {
	for _, c := range []struct {
		method, header string
		body           io.Reader
		isRepeated     bool
	}{
		{http.MethodGet, "Accept", nil, true},
		{http.MethodPost, "Idempotency-Key", strings.NewReader("hello"), true},
		{http.MethodPost, "Idempotency-Key", &stream{Reader: strings.NewReader("hello")}, false},
		{http.MethodPost, "Accept", strings.NewReader("hello"), false},
		{http.MethodPost, "Accept", nil, false},
		{http.MethodDelete, "Accept", nil, false},
	} {
		var served atomic.Int32
		transport := transportTo(t, crashOnce(t, &served), crashOnce(t, &served), crashOnce(t, &served))
		transport.Key = func(*http.Request) string { return "key" }
		_, err := call(t.Context(), transport, http.MethodGet, "http://web/", nil)
		assert.Must(t, err)
		request, err := http.NewRequestWithContext(t.Context(), c.method, "http://web/crash", c.body)
		assert.Must(t, err)
		request.Header.Set(c.header, "1")
		response, err := transport.RoundTrip(request)
		if err == nil {
			response.Body.Close()
		}
		if (err == nil) != c.isRepeated || (served.Load() > 1) != c.isRepeated {
			t.Errorf("%+v was served %d times, and the error is %v", c, served.Load(), err)
		}
	}
}

// crashOnce starts a server that counts the requests for /crash, and dies if it gets the first of
// them.
func crashOnce(t *testing.T, served *atomic.Int32) netip.AddrPort {
	t.Helper()
	s := httptest.NewUnstartedServer(nil)
	s.Config.Handler = http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/crash" && served.Add(1) == 1 {
			_ = s.Listener.Close() // so that a second try fails to connect
			panic(http.ErrAbortHandler)
		}
	})
	s.Start()
	t.Cleanup(s.Close)
	return addrOf(s)
}

// A retrier is a base that sends each request a second time if it fails.
type retrier struct{ http.Transport }

func (r *retrier) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := r.Transport.RoundTrip(request)
	if err != nil {
		return r.Transport.RoundTrip(request)
	}
	return response, nil
}

func TestRetriesOfTheBaseDoNotSpreadAPost(t *testing.T) {
	var served atomic.Int32
	transport := transportTo(t, crashOnce(t, &served), crashOnce(t, &served))
	transport.Base = new(retrier)
	_, err := call(t.Context(), transport, http.MethodPost, "http://web/crash", nil)
	if err == nil || served.Load() != 1 {
		t.Errorf("the request was served %d times, and the error is %v", served.Load(), err)
	}
}

func TestReverseProxyPassesBodiesAndTheClientsHostOn(t *testing.T) {
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: "web"})
	proxy.Transport = transportTo(t, closedPort(t), serve(t, echo))
	front := serve(t, proxy.ServeHTTP).String()
	for range 20 {
		answer, err := call(t.Context(), proxy.Transport, http.MethodPost, "http://"+front, strings.NewReader("hello"))
		assert.Must(t, err)
		assert.Equal(t, "Host and body", answer[1:], []string{front, "hello"})
	}
}

func TestEndpointsAreDialledWithoutTheProxyOfTheBase(t *testing.T) {
	web := serve(t, echo)
	transport := transportTo(t, web)
	transport.Base = &http.Transport{Proxy: http.ProxyURL(&url.URL{Scheme: "http", Host: serve(t, echo).String()})}
	answer, err := call(t.Context(), transport, http.MethodGet, "http://web/", nil)
	assert.Must(t, err)
	assert.Equal(t, "server", answer[0], web.String())
}

func TestRedirectsWorkWithinTheServiceAndToOtherSites(t *testing.T) {
	other := serve(t, echo).String()
	transport := transportTo(t, serve(t, func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, map[string]string{"/": "/next", "/next": "http://" + other}[r.URL.Path], http.StatusFound)
	}))
	answer, err := call(t.Context(), transport, http.MethodGet, "http://Web/", nil)
	assert.Must(t, err)
	assert.Equal(t, "answer", answer, []string{other, other})
}

func TestCertificateMustBeThatOfTheService(t *testing.T) {
	ca, roots := certtest.NewCA("ca"), x509.NewCertPool()
	roots.AddCert(ca.Certificate)
	for name, isValid := range map[string]bool{"web": true, "db": false} {
		s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.Proto) }))
		s.EnableHTTP2, s.Config.ErrorLog = true, log.New(io.Discard, "", 0)
		template := certtest.Member()
		template.DNSNames = []string{name}
		s.TLS = &tls.Config{Certificates: ca.Issue(template).Config().Certificates}
		s.StartTLS()
		t.Cleanup(s.Close)
		transport := transportTo(t, addrOf(s))
		transport.Base = &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, ForceAttemptHTTP2: true}
		answer, err := call(t.Context(), transport, http.MethodGet, "https://web/", nil)
		if (err == nil) != isValid || isValid && answer[0] != "HTTP/2.0" {
			t.Errorf("with a certificate for %s: %v, %v", name, answer, err)
		}
	}
}

func TestNodeThatCannotKnowDoesNotSayThatThereIsNoEndpoint(t *testing.T) {
	node := nodetest.Start(t, mem.NewNetwork(), "10.0.0.1:7946", nodetest.Seeds("10.0.0.2:7946"))
	_, err := call(t.Context(), &selkiehttp.Transport{Node: node}, http.MethodGet, "http://web/", nil)
	if err == nil || errors.Is(err, selkiehttp.ErrNoEndpoint) || !strings.Contains(err.Error(), "no seed has answered") {
		t.Error(err)
	}
}
