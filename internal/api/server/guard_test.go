package server

import (
	"context"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"testing/synctest"
)

func adminTokens(accepted ...string) Tokens {
	return Tokens{ByRole: [NumRoles][]string{RoleAdmin: accepted}}
}

func requestWith(authorization string) *http.Request {
	r := httptest.NewRequest(http.MethodGet, "/", nil)
	r.Header.Set("Authorization", authorization)
	return r
}

func TestSchemeMayBeInAnyCaseButNotTheToken(t *testing.T) {
	g := newGuard(Config{Token: "Secret"})
	for header, want := range map[string]bool{
		"Bearer Secret": true, "bearer Secret": true, "BEARER  Secret": true,
		"Bearer secret": false, "Bearer ": false, "Basic Secret": false, "": false,
	} {
		if g.mayRead(requestWith(header)) != want {
			t.Errorf("%q: want %v", header, want)
		}
	}
}

func TestClientMayPassOnTheByteOrderMarkOfATokenFile(t *testing.T) {
	if !newGuard(Config{Token: "Secret"}).mayRead(requestWith("Bearer \ufeffSecret")) {
		t.Error("refused")
	}
}

func TestReplacedTokenIsRefusedAndItsStreamsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &Server{guard: newGuard(Config{Token: "old", MaxRequests: 1})}
		stream := s.guard.admit(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
		go stream.ServeHTTP(httptest.NewRecorder(), requestWith("Bearer old"))
		for _, step := range []struct {
			token   string
			streams int
		}{{"old", 1}, {"new", 0}} {
			synctest.Wait()
			s.SetTokens(adminTokens(step.token, ""))
			if synctest.Wait(); running(s.guard.pools.ordinary) != step.streams {
				t.Errorf("token %s: want %d streams", step.token, step.streams)
			}
		}
		for header, want := range map[string]bool{"Bearer old": false, "Bearer new": true, "": false} {
			if s.guard.mayRead(requestWith(header)) != want {
				t.Errorf("%q: want %v", header, want)
			}
		}
	})
}

func TestReloadTokenIsGoodForNoOtherRequest(t *testing.T) {
	s := &Server{guard: newGuard(Config{Token: "new"})}
	tokens := adminTokens("new")
	tokens.Reload = []string{"old", ""}
	s.SetTokens(tokens)
	for _, c := range []struct {
		method, path, authorization string
		want                        bool
	}{
		{http.MethodPost, "/-/reload", "Bearer old", true},
		{http.MethodPost, "/-/reload", "Bearer new", true},
		{http.MethodPost, "/-/reload", "Bearer ", false},
		{http.MethodPost, "/-/reload", "", false},
		{http.MethodGet, "/-/reload", "Bearer old", false},
		{http.MethodPost, "/-/reload/../../api/v1/leave", "Bearer old", false},
		{http.MethodPost, "/api/v1/leave", "Bearer old", false},
	} {
		r := httptest.NewRequestWithContext(t.Context(), c.method, c.path, nil)
		r.Header.Set("Authorization", c.authorization)
		if got := s.Accepts(r); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}

func TestOnlySomeRequestsWaitForTheTokensToBeRefreshed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var waiting atomic.Int64
		g := newGuard(Config{Token: "secret", MaxRequests: 8, RefreshTokens: func(context.Context) {
			waiting.Add(1)
			<-t.Context().Done()
		}})
		for _, step := range []struct {
			authorization string
			want          int64
		}{{"", 0}, {"Bearer secret", 0}, {"Bearer wrong", 4}} {
			for range 20 {
				go g.admit(http.NotFoundHandler()).ServeHTTP(httptest.NewRecorder(), requestWith(step.authorization))
			}
			if synctest.Wait(); waiting.Load() != step.want {
				t.Errorf("%q: %d requests wait, want %d", step.authorization, waiting.Load(), step.want)
			}
		}
	})
}
