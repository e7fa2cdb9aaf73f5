package server

import (
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"
	"testing/synctest"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/transport/mem"
)

// A stuckTransport blocks the loop of its node in WriteTo until free is closed.
type stuckTransport struct {
	selkie.Transport
	free chan struct{}
}

func (s stuckTransport) WriteTo(b []byte, to netip.AddrPort) error {
	<-s.free
	return s.Transport.WriteTo(b, to)
}

func TestLiveAsLongAsTheProtocolAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conn, err := mem.NewNetwork().Listen(netip.MustParseAddrPort("10.0.0.1:1"))
		if err != nil {
			t.Fatal(err)
		}
		transport := stuckTransport{conn, make(chan struct{})}
		node, err := selkie.Start(t.Context(), selkie.Config{Transport: transport})
		if err != nil {
			t.Fatal(err)
		}
		defer node.Close()
		s := New(node, Config{})
		want := func(when string, status int) {
			t.Helper()
			synctest.Wait()
			w := httptest.NewRecorder()
			s.getLive(w, httptest.NewRequest(http.MethodGet, "/livez", nil))
			if w.Code != status {
				t.Errorf("%s: %d %q, want %d", when, w.Code, w.Body, status)
			}
		}
		want("idle", http.StatusOK)
		go node.Join(t.Context(), "10.0.0.2:1") // the first datagram
		want("stuck", http.StatusServiceUnavailable)
		want("still stuck", http.StatusServiceUnavailable)
		close(transport.free)
		want("free again", http.StatusOK)
	})
}
