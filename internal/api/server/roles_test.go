package server

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
)

// withRoles returns a server whose tokens are the names of their roles.
func withRoles(n *selkie.Node, cfg Config) *Server {
	s := New(n, cfg)
	s.SetTokens(Tokens{ByRole: [NumRoles][]string{nil, {"metrics"}, {"read"}, {"app"}, {"admin"}}})
	return s
}

// callAs sends a request of the form "METHOD ROUTE BODY".
func callAs(ctx context.Context, s *Server, role Role, request string) *httptest.ResponseRecorder {
	words := strings.SplitN(request+" ", " ", 3)
	r := httptest.NewRequestWithContext(ctx, words[0], "/api/v1/"+words[1], strings.NewReader(words[2]))
	r.Header.Set("Authorization", "Bearer "+role.String())
	w := httptest.NewRecorder()
	s.ServeHTTP(w, r)
	return w
}

func TestReaderSendsOnlyDiagnosticQueriesAndReachesNoUnlistedRoute(t *testing.T) {
	nodetest.WithNode(t, func(t *testing.T, n *selkie.Node) {
		s := withRoles(n, Config{Routes: Routes{"GET /api/v1/maps/unlisted": func(http.ResponseWriter, *http.Request) {}}})
		const query = `POST query {"timeout_seconds":1,"payload_text":`
		for request, want := range map[string]int{
			query + `"\u0000selkie survey sample"}`:      http.StatusOK,
			query + `"\u0000selkie survey "}`:            http.StatusOK,
			query + `"\u0000selkie version"}`:            http.StatusOK,
			query + `"\u0000selkie access \nreboot"}`:    http.StatusForbidden,
			query + `"\u0000selkie version","to":false}`: http.StatusForbidden,
			query + `"reboot"}`:                          http.StatusForbidden,
			"GET maps/unlisted":                          http.StatusForbidden,
			"GET %6cog":                                  http.StatusForbidden,
			"GET member":                                 http.StatusNotFound,
			"HEAD members":                               http.StatusOK,
		} {
			assert.Equal(t, request, callAs(t.Context(), s, RoleRead, request).Code, want)
		}
	})
}

func TestOnlyTheAdminSeesTheOutputOfACheck(t *testing.T) {
	nodetest.WithNode(t, func(t *testing.T, n *selkie.Node) {
		assert.Must(t, n.SetServices([]selkie.Service{{Name: "db", Addr: n.Self().Addr(), Failure: "exit status 1"}}))
		s := withRoles(n, Config{CheckOutput: func(string, uint16) string { return "PRIVATE" }})
		for _, role := range []Role{RoleRead, RoleApp, RoleAdmin} {
			answer := callAs(t.Context(), s, role, "GET overview/service?name=db").Body.String()
			assert.Equal(t, answer, strings.Contains(answer, "PRIVATE"), role == RoleAdmin)
		}
	})
}

func TestLesserRolesLeaveRoomAndGetItBack(t *testing.T) {
	nodetest.WithNode(t, func(t *testing.T, n *selkie.Node) {
		hang := func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }
		routes := Routes{"GET /api/v1/self": hang, "GET /api/v1/events": hang, "GET /api/v1/leader": hang}
		s := withRoles(n, Config{MaxStreams: 240, MaxLeaseRequests: 80, Routes: routes})
		pools := s.guard.pools
		for _, c := range []struct {
			request string
			pool    *pool
			want    []int
		}{
			{"GET leader", pools.leases, []int{0, 70, 80}},
			{"GET self", pools.ordinary, []int{64, 112, 128}},
			{"GET events", pools.streams, []int{120, 210, 240}},
		} {
			ctx, cancel := context.WithCancel(t.Context())
			for i, role := range []Role{RoleRead, RoleApp, RoleAdmin} {
				for range 130 {
					go callAs(ctx, s, role, c.request)
				}
				synctest.Wait()
				assert.Equal(t, fmt.Sprint(c.request, " after ", role), running(c.pool), c.want[i])
			}
			cancel()
			synctest.Wait()
			assert.Equal(t, c.request+" at the end", running(c.pool), 0)
		}
	})
}

func TestMetricsTokenLeavesRoomForTheOperator(t *testing.T) {
	p := &pool{limit: 128}
	for range 200 {
		p.enter(RoleMetrics)
	}
	assert.Equal(t, "scrapes", running(p), 120)
	assert.Must(t, p.enter(RoleAdmin))
}

func TestRequestEndsIfItsTokenFallsToALowerRole(t *testing.T) {
	nodetest.WithNode(t, func(t *testing.T, n *selkie.Node) {
		s := withRoles(n, Config{})
		go callAs(t.Context(), s, RoleAdmin, "GET events")
		synctest.Wait()
		s.SetTokens(Tokens{ByRole: [NumRoles][]string{RoleRead: {"admin"}}})
		synctest.Wait()
		assert.Equal(t, "streams", running(s.guard.pools.streams), 0)
	})
}

func TestRequestWithoutAnAdmissionHasNoRole(t *testing.T) {
	assert.Equal(t, "the role", roleIn(t.Context()), RoleNone)
	nodetest.WithNode(t, func(t *testing.T, n *selkie.Node) {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", strings.NewReader(`{"payload_text":"reboot"}`))
		w := httptest.NewRecorder()
		New(n, Config{}).postQuery(w, r)
		assert.Equal(t, "a query that has bypassed the guard", w.Code, http.StatusForbidden)
	})
}

func TestEveryWayToAHandlerGivesAnAdmission(t *testing.T) {
	nodetest.WithNode(t, func(t *testing.T, n *selkie.Node) {
		echo := func(w http.ResponseWriter, r *http.Request) {
			fmt.Fprintf(w, "%v, trusted: %t", roleIn(r.Context()), IsTrusted(r))
		}
		routes := Routes{"GET /api/v1/health": echo}
		guarded := withRoles(n, Config{Routes: routes})
		for _, c := range []struct {
			way     string
			handler http.Handler
			token   string
			want    string
		}{
			{"the socket", guarded.Trusted(), "", "admin, trusted: true"},
			{"the socket with a lesser token", guarded.Trusted(), "read", "admin, trusted: true"},
			{"the app socket", guarded.ForApps(), "", "app, trusted: false"},
			{"the app socket with the admin token", guarded.ForApps(), "admin", "app, trusted: false"},
			{"the app socket without tokens", New(n, Config{Routes: routes}).ForApps(), "", "app, trusted: false"},
			{"the read token", guarded, "read", "read, trusted: false"},
			{"the admin token", guarded, "admin", "admin, trusted: false"},
			{"a program with a token", New(n, Config{Token: "secret", Routes: routes}), "secret", "admin, trusted: false"},
			{"a program without a token", New(n, Config{Routes: routes}), "", "admin, trusted: false"},
			{"the proxy of the web UI", PageProxy("secret", echo), "secret", "admin, trusted: false"},
		} {
			r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "http://localhost/api/v1/health", nil)
			r.Header.Set("Authorization", "Bearer "+c.token)
			w := httptest.NewRecorder()
			c.handler.ServeHTTP(w, r)
			assert.Equal(t, c.way, w.Body.String(), c.want)
		}
	})
}
