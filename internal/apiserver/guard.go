package apiserver

import (
	"crypto/subtle"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
)

// A guard decides which requests are served.
type guard struct {
	token   string
	most    int64 // requests at a time
	running atomic.Int64
}

func newGuard(cfg Config) *guard { return &guard{token: cfg.Token, most: int64(cfg.MaxRequests)} }

// admit refuses requests without the token, if there is one, and limits the others.
func (g *guard) admit(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !g.hasToken(r) {
			w.Header().Set("WWW-Authenticate", "Bearer")
			Refuse(w, http.StatusUnauthorized, "the token is missing or wrong")
			return
		}
		defer g.running.Add(-1)
		if g.running.Add(1) > g.most {
			Refuse(w, http.StatusServiceUnavailable, fmt.Sprintf("the agent serves no more than %d requests at a time", g.most))
			return
		}
		h.ServeHTTP(w, r)
	})
}

// hasToken reports whether a request has the token, or needs none.
func (g *guard) hasToken(r *http.Request) bool {
	shown, _ := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	return g.token == "" || subtle.ConstantTimeCompare([]byte(shown), []byte(g.token)) == 1
}
