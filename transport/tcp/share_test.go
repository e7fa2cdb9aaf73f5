package tcp

import (
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/concern"
	"github.com/selkie-go/selkie/internal/dev/certtest"
)

// lines is a log.
type lines chan string

func (l lines) Write(b []byte) (int, error) {
	select {
	case l <- string(b):
	default:
	}
	return len(b), nil
}

// shared starts a web server with a certificate of its own CA, and a transport on its port.
func shared(t *testing.T, web *certtest.Cert, cfg Config) (*end, *http.Server, lines) {
	l, logged := must(net.Listen("tcp", loopback.String())), make(lines, 10)
	s := &http.Server{
		ErrorLog: log.New(logged, "", 0), TLSConfig: &tls.Config{Certificates: web.Issue(certtest.Member()).Config().Certificates},
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.Proto) }),
	}
	e := endOf(t, must(Share(s, l.Addr().(*net.TCPAddr).AddrPort(), cfg)))
	go s.ServeTLS(l, "", "")
	t.Cleanup(func() { s.Close() })
	return e, s, logged
}

func TestMembersAndBrowsersShareAPort(t *testing.T) {
	ca, web := certtest.NewCA("ca"), certtest.NewCA("web")
	a, server, logged := shared(t, web, member(ca))
	b, _, _ := shared(t, web, member(ca))
	c := endOf(t, must(Listen(loopback, member(ca))))
	for _, other := range []*end{b, c} {
		other.reaches(t, a, []byte{1})
		a.reaches(t, other, []byte{2})
		wantEcho(t, other, a)
	}

	must(b.Dial(t.Context(), a.LocalAddr())).Close() // a test of the port
	must(a.Accept()).Close()
	if len(logged) > 0 {
		t.Errorf("the server has logged %q", <-logged)
	}

	browser := &http.Transport{ForceAttemptHTTP2: true, TLSClientConfig: &tls.Config{RootCAs: ca.Config(web).RootCAs, ServerName: certtest.Peer}}
	answer, err := browser.RoundTrip(must(http.NewRequest(http.MethodGet, "https://"+a.LocalAddr().String(), nil)))
	must(0, err)
	if body := must(io.ReadAll(answer.Body)); string(body) != "HTTP/2.0" {
		t.Errorf("the page is %q", body)
	}
	answer.Body.Close()
	browser.CloseIdleConnections()

	must(0, server.Shutdown(t.Context()))
	a.reaches(t, b, []byte("a goodbye"))
	if _, err := Share(server, a.LocalAddr(), member(ca)); err == nil {
		t.Error("a server was shared twice")
	}
}

func TestSharedPortNamesAnUnknownCAOnBothSides(t *testing.T) {
	ca, other := certtest.NewCA("ca"), certtest.NewCA("other")
	a, _, _ := shared(t, ca, member(ca))
	b := endOf(t, must(Listen(loopback, fixed(other.Issue(certtest.Member()).Config(ca, other)))))
	c := must(b.Dial(t.Context(), a.LocalAddr()))
	defer c.Close()
	c.SetDeadline(time.Now().Add(time.Minute))
	if _, err := c.Write([]byte{1}); err == nil {
		t.Error("the stream is open")
	}
	for _, e := range []*end{a, b} {
		if text := concern.Join(e.Status().Certificate); !strings.Contains(text, "unknown CA") {
			t.Errorf("the problem is %q", text)
		}
	}
}

func TestShutdownWaitsForNoMemberThatWasInItsHandshake(t *testing.T) {
	ca := certtest.NewCA("ca")
	a, _, _ := shared(t, ca, member(ca))
	a.endCallers() // the port is still open, as for a connection that was accepted before
	c := must(endOf(t, must(Listen(loopback, member(ca)))).Dial(t.Context(), a.LocalAddr()))
	defer c.Close()
	if _, err := c.Write([]byte{1}); err == nil {
		t.Error("the stream is open")
	}
}

func TestShareLeavesHTTP2AsItWas(t *testing.T) {
	ca := certtest.NewCA("ca")
	web := &tls.Config{Certificates: ca.Issue(certtest.Member()).Config().Certificates, NextProtos: []string{"h2", "http/1.1"}}
	for godebug, want := range map[string]string{"http2server=1": "HTTP/2.0", "http2server=0": "HTTP/1.1"} {
		t.Setenv("GODEBUG", godebug)
		l := must(net.Listen("tcp", loopback.String()))
		s := &http.Server{Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})}
		endOf(t, must(Share(s, l.Addr().(*net.TCPAddr).AddrPort(), member(ca))))
		if want == "HTTP/2.0" {
			s.ErrorLog = log.New(io.Discard, "", 0)
			go s.Serve(tls.NewListener(l, web))
		} else {
			s.TLSConfig.Certificates = web.Certificates
			go s.ServeTLS(l, "", "")
		}
		browser := &http.Transport{ForceAttemptHTTP2: true, TLSClientConfig: &tls.Config{RootCAs: ca.Config(ca).RootCAs, ServerName: certtest.Peer}}
		answer, err := browser.RoundTrip(must(http.NewRequest(http.MethodGet, "https://"+l.Addr().String(), nil)))
		must(0, err)
		if answer.Body.Close(); answer.Proto != want {
			t.Errorf("%s: %s", godebug, answer.Proto)
		}
		s.Close()
	}
}

func TestWebServerIsNamedAsOne(t *testing.T) {
	s := httptest.NewUnstartedServer(nil)
	s.Config.ErrorLog = log.New(io.Discard, "", 0)
	s.StartTLS()
	defer s.Close()
	c := must(endOf(t, must(Listen(loopback, member(certtest.NewCA("ca"))))).Dial(t.Context(), s.Listener.Addr().(*net.TCPAddr).AddrPort()))
	defer c.Close()
	c.SetDeadline(time.Now().Add(time.Minute))
	if _, err := c.Write([]byte{1}); err != errWebServer {
		t.Error(err)
	}
}
