package admin_test

import (
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/admin"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestOtherSitesAreRefused(t *testing.T) {
	node, _ := pair(t)
	open := admin.New(node, admin.Options{Public: true, AllowChanges: true, Hosts: []string{"Shop.internal:8080"}})
	closed := admin.New(node, admin.Options{AllowChanges: true, Token: "secret"})
	const site, bearer = "Sec-Fetch-Site", "Bearer secret"
	for _, c := range []struct {
		h       http.Handler
		request string
		headers []string
		want    int
	}{
		{open, "GET http://localhost:80/api/v1/members", nil, 200},
		{open, "GET http://10.0.0.1/api/v1/members", nil, 200},
		{open, "GET http://[::1]/api/v1/members", []string{site, "same-origin"}, 200},
		{open, "GET http://shop.internal./api/v1/members", nil, 200},
		{open, "GET https://any.example/api/v1/members", nil, 200},
		{open, "GET http://localhost/", []string{site, "cross-site"}, 200}, // a link to the page

		// DNS rebinding
		{open, "GET http://other.example/api/v1/members", []string{site, "same-origin"}, 403},
		{open, "GET http://localhost.other.example/api/v1/members", nil, 403},
		{open, "POST http://other.example/api/v1/maps/m", nil, 403},
		{open, "GET http://other.example/", nil, 403},
		{open, "GET http://other.example/readyz", nil, 200},

		// Other origins
		{open, "GET http://localhost/api/v1/members", []string{site, "cross-site"}, 403},
		{open, "GET http://localhost/api/v1/members", []string{"Origin", "http://localhost:81"}, 403},
		{open, "POST http://localhost/api/v1/maps/m", []string{site, "same-site"}, 403},
		{open, "POST http://localhost/api/v1/maps/m", []string{"Origin", "http://other.example"}, 403},
		{open, "POST http://localhost/api/v1/maps/m", []string{"Origin", "http://localhost"}, 200},

		{closed, "GET http://any.example/", nil, 200},
		{closed, "GET http://localhost/api/v1/members", nil, 401},
		{closed, "GET http://any.example/api/v1/members", []string{"Authorization", bearer, site, "cross-site"}, 200},
		{closed, "POST http://any.example/api/v1/maps/m", []string{"Authorization", bearer, site, "cross-site"}, 403},
	} {
		method, url, _ := strings.Cut(c.request, " ")
		w := serve(c.h, method, url, `{"key":"k"}`, c.headers...)
		if w.Code != c.want {
			t.Errorf("%s %q: %d, want %d: %s", c.request, c.headers, w.Code, c.want, w.Body)
		}
		if !strings.Contains(w.Header().Get("Content-Security-Policy"), "frame-ancestors 'none'") {
			t.Errorf("%s may be framed", c.request)
		}
	}
}

func TestOtherSitesDoNotLearnWhyANodeIsNotReady(t *testing.T) {
	node, _ := pair(t)
	h := admin.New(node, admin.Options{Public: true})
	assert.Must(t, node.Leave(t.Context()))
	for host, tells := range map[string]bool{"localhost": true, "other.example": false} {
		w := serve(h, "GET", "http://"+host+"/readyz", "")
		if w.Code != http.StatusServiceUnavailable || tells == (w.Body.String() == "not ready\n") {
			t.Errorf("%s: %d %q", host, w.Code, w.Body)
		}
	}
}

func TestUnixSocketNeedsNoHostName(t *testing.T) {
	node, _ := pair(t)
	t.Chdir(t.TempDir()) // its absolute path may be too long for a socket
	const path = "s"
	l, err := net.Listen("unix", path)
	assert.Must(t, err)
	s := &http.Server{Handler: admin.New(node, admin.Options{Public: true})}
	go s.Serve(l)
	defer s.Close()
	c, err := client.New("unix://"+path, client.Options{})
	assert.Must(t, err)
	assert.Must(t, second(c.Members(t.Context())))
}
