package server

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/transport/mem"
)

// headersOf returns the headers of an answer, which must have a status. It does not read the body.
func headersOf(t *testing.T, h *httptest.Server, route, token, body string, status int) http.Header {
	t.Helper()
	method, path, _ := strings.Cut(route, " ")
	r, err := http.NewRequestWithContext(t.Context(), method, h.URL+path, strings.NewReader(body))
	assert.Must(t, err)
	r.Header.Set("Authorization", "Bearer "+token)
	answer, err := h.Client().Do(r)
	assert.Must(t, err)
	defer answer.Body.Close()
	assert.Equal(t, "the status of "+route, answer.StatusCode, status)
	return answer.Header
}

func TestOnlyStreamsTellAProxyNotToBufferThem(t *testing.T) {
	h, _ := serverFor(t, mem.NewNetwork(), "10.0.0.1:1", Config{Token: "secret"})
	for _, c := range []struct{ route, body, want string }{
		{route: "GET /api/v1/events", want: "no"},
		{route: "GET /api/v1/maps/m?watch=true", want: "no"},
		{route: "GET /api/v1/maps/m?watch=batches", want: "no"},
		{route: "GET /api/v1/services?watch=true", want: "no"},
		{route: "POST /api/v1/query", body: `{"timeout_seconds":0.01}`, want: "no"},
		{route: "GET /api/v1/maps/m"},
	} {
		header := headersOf(t, h, c.route, "secret", c.body, http.StatusOK)
		assert.Equal(t, "X-Accel-Buffering of "+c.route, header.Get("X-Accel-Buffering"), c.want)
		assert.Equal(t, "Cache-Control of "+c.route, header.Get("Cache-Control"), "no-store")
	}
}

func TestGuardedAnswersForbidCaching(t *testing.T) {
	guarded, _ := serverFor(t, mem.NewNetwork(), "10.0.0.1:1", Config{Token: "secret"})
	open, s := serverFor(t, mem.NewNetwork(), "10.0.0.1:1", Config{})
	proxy := httptest.NewServer(PageProxy("secret", s.ServeHTTP))
	defer proxy.Close()
	for name, h := range map[string]*httptest.Server{"with a token": guarded, "without one": open, "selkie see": proxy} {
		header := headersOf(t, h, "GET /api/v1/overview/maps?name=m", "secret", "", http.StatusOK)
		assert.Equal(t, "entries, "+name, header.Get("Cache-Control"), "no-store")
		header = headersOf(t, h, "GET /page/page.js", "", "", http.StatusOK)
		assert.Equal(t, "a file of the web UI, "+name, header.Get("Cache-Control"), "no-cache")
	}
	header := headersOf(t, guarded, "GET /api/v1/maps/m?key=absent", "secret", "", http.StatusNotFound)
	assert.Equal(t, "a missing key", header.Get("Cache-Control"), "no-store")
}

func TestChallengeHasARealm(t *testing.T) {
	h, _ := serverFor(t, mem.NewNetwork(), "10.0.0.1:1", Config{Token: "secret"})
	for _, token := range []string{"", "wrong"} {
		header := headersOf(t, h, "GET /api/v1/self", token, "", http.StatusUnauthorized)
		assert.Equal(t, "the challenge", header.Get("WWW-Authenticate"), `Bearer realm="selkie"`)
	}
}

func TestHealthProbesForbidCaching(t *testing.T) {
	h, s := serverFor(t, mem.NewNetwork(), "10.0.0.1:1", Config{Token: "secret"})
	check := func(status int) {
		for _, route := range []string{"GET /livez", "GET /readyz", "HEAD /readyz"} {
			header := headersOf(t, h, route, "", "", status)
			assert.Equal(t, "Cache-Control of "+route, header.Get("Cache-Control"), "no-store")
		}
	}
	check(http.StatusOK)
	assert.Must(t, s.node.Close())
	check(http.StatusServiceUnavailable)
}
