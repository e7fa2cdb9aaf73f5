package server

import (
	"cmp"
	"context"
	"crypto/subtle"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/selkie-go/selkie/internal/escape"
	"github.com/selkie-go/selkie/internal/input"
)

// A guard decides which requests are served.
type guard struct {
	tokens  atomic.Pointer[tokens]
	hosts   []string
	origins http.CrossOriginProtection
	most    int64 // requests at a time
	running atomic.Int64

	reloadTokens  atomic.Pointer[[]string] // see Server.SetReloadTokens
	metricsTokens atomic.Pointer[[]string] // see Server.SetMetricsTokens
	refreshTokens func(context.Context)    // may be nil
	refreshing    atomic.Int64             // requests that wait for refreshTokens
}

// tokens are those that a guard accepts. Without any it requires none.
type tokens struct {
	accepted []string
	valid    context.Context // ends when they are replaced
	revoke   context.CancelFunc
}

func newTokens(accepted ...string) *tokens {
	t := &tokens{accepted: slices.DeleteFunc(slices.Clone(accepted), func(token string) bool { return token == "" })}
	t.valid, t.revoke = context.WithCancel(context.Background())
	return t
}

// SetTokens replaces [Config.Token] by some tokens, of which a client needs one. Empty ones are left out. If
// they differ from those before, the streams that are open end. Any goroutine may call it.
func (s *Server) SetTokens(accepted ...string) {
	if next := newTokens(accepted...); !slices.Equal(next.accepted, s.guard.tokens.Load().accepted) {
		s.guard.tokens.Swap(next).revoke()
	}
}

// SetReloadTokens sets the tokens that are accepted for POST /-/reload and for nothing else. Empty ones match no
// request. Any goroutine may call it.
func (s *Server) SetReloadTokens(accepted ...string) {
	accepted = slices.Clone(accepted)
	s.guard.reloadTokens.Store(&accepted)
}

// SetMetricsTokens sets the tokens that are accepted for GET /metrics and for nothing else. Empty ones match no
// request. Any goroutine may call it.
func (s *Server) SetMetricsTokens(accepted ...string) {
	accepted = slices.Clone(accepted)
	s.guard.metricsTokens.Store(&accepted)
}

type trustedKey struct{}

// Trusted returns a handler that requires no token, for a listener that only the owner of the process can reach.
func (s *Server) Trusted() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), trustedKey{}, true)))
	})
}

// IsTrusted reports whether a request came through [Server.Trusted].
func IsTrusted(r *http.Request) bool { return r.Context().Value(trustedKey{}) != nil }

// Accepts reports whether the token of a request is accepted at this moment. The server checks each request on
// arrival, so a handler needs this only if the token may have been revoked since.
func (s *Server) Accepts(r *http.Request) bool {
	_, ok := s.guard.checkToken(r)
	return ok
}

// RefuseToken answers a request whose token is not accepted.
func RefuseToken(w http.ResponseWriter) {
	w.Header().Set("WWW-Authenticate", "Bearer")
	Refuse(w, http.StatusUnauthorized, "the token is missing or wrong")
}

// admits reports whether a request has one of the tokens, or needs none.
func (t *tokens) admits(r *http.Request) bool {
	return len(t.accepted) == 0 || IsTrusted(r) || hasAnyToken(r, t.accepted)
}

// hasAnyToken reports whether a request has one of some tokens. The scheme may be in any letter case, see
// RFC 9110, 11.1. A client may pass on the invisible characters of a token file.
func hasAnyToken(r *http.Request, accepted []string) bool {
	shown, _ := input.CutKeyword(r.Header.Get("Authorization"), "Bearer ")
	return slices.ContainsFunc(accepted, func(token string) bool {
		return token != "" && (isToken(shown, token) || isToken(input.Trim(shown), token))
	})
}

func isToken(shown, token string) bool {
	return subtle.ConstantTimeCompare([]byte(shown), []byte(token)) == 1
}

func newGuard(cfg Config) *guard {
	g := &guard{most: int64(cfg.MaxRequests), refreshTokens: cfg.RefreshTokens}
	g.reloadTokens.Store(new([]string))
	g.metricsTokens.Store(new([]string))
	g.tokens.Store(newTokens(cfg.Token))
	for _, host := range cfg.Hosts {
		g.hosts = append(g.hosts, hostName(host))
	}
	return g
}

// protect keeps pages of other sites from sending requests that change something, and from framing or
// loading answers.
func (g *guard) protect(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		header := w.Header()
		header.Set("Content-Security-Policy", "frame-ancestors 'none'")
		header.Set("Cross-Origin-Resource-Policy", "same-origin")
		header.Set("X-Content-Type-Options", "nosniff")
		header.Set("X-Frame-Options", "DENY")
		err := g.origins.Check(r)
		if err == nil && r.URL.Path == "/" {
			err = g.checkHost(r) // the page would load, but could not say why it stays empty
		}
		if err != nil {
			Refuse(w, http.StatusForbidden, err.Error())
			return
		}
		h.ServeHTTP(w, r)
	})
}

// admit refuses requests that may not read, and limits the others.
func (g *guard) admit(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		tokens, ok := g.checkToken(r)
		if !ok {
			g.refresh(r)
			tokens, ok = g.checkToken(r)
		}
		if !ok && hasAnyToken(r, *g.metricsTokens.Load()) {
			Refuse(w, http.StatusForbidden, "this token can only read /metrics")
			return
		}
		if !ok {
			RefuseToken(w)
			return
		}
		if err := g.checkSite(r); err != nil {
			Refuse(w, http.StatusForbidden, err.Error())
			return
		}
		defer g.running.Add(-1)
		if g.running.Add(1) > g.most {
			Refuse(w, http.StatusServiceUnavailable, fmt.Sprintf("the agent serves no more than %d requests at a time", g.most))
			return
		}
		if r.Method == http.MethodGet && !IsTrusted(r) { // it may be a stream, which must not outlast its token
			ctx, cancel := context.WithCancel(r.Context())
			defer cancel()
			defer context.AfterFunc(tokens.valid, cancel)()
			r = r.WithContext(ctx)
		}
		h.ServeHTTP(w, r)
	})
}

// checkToken returns the current tokens, and reports whether the token of a request is good for its route.
func (g *guard) checkToken(r *http.Request) (current *tokens, ok bool) {
	current = g.tokens.Load()
	isReload := r.Method == http.MethodPost && r.URL.EscapedPath() == "/-/reload"
	isScrape := (r.Method == http.MethodGet || r.Method == http.MethodHead) && r.URL.EscapedPath() == "/metrics"
	return current, current.admits(r) ||
		isReload && hasAnyToken(r, *g.reloadTokens.Load()) ||
		isScrape && hasAnyToken(r, *g.metricsTokens.Load())
}

// refresh gives the program a chance to learn the unknown token of a request. Only a limited number of requests
// wait for that, so that clients with wrong tokens cannot occupy all connections.
func (g *guard) refresh(r *http.Request) {
	if g.refreshTokens == nil || r.Header.Get("Authorization") == "" {
		return
	}
	defer g.refreshing.Add(-1)
	if g.refreshing.Add(1) <= max(g.most/2, 1) {
		g.refreshTokens(r.Context())
	}
}

// hasToken reports whether a request has the token, or needs none.
func (g *guard) hasToken(r *http.Request) bool { return g.tokens.Load().admits(r) }

// mayRead reports whether admit would let a request pass.
func (g *guard) mayRead(r *http.Request) bool { return g.hasToken(r) && g.checkSite(r) == nil }

// isOpen reports whether only our checks keep a page of another site from reading. Such a page has no
// token, and cannot reach a unix socket.
func (g *guard) isOpen(r *http.Request) bool {
	_, isSocket := r.Context().Value(http.LocalAddrContextKey).(*net.UnixAddr)
	return len(g.tokens.Load().accepted) == 0 && !isSocket
}

// checkSite returns an error if a page of another site may have sent a request to an open server. That
// includes a GET: the program may allow other origins to read all of its routes.
func (g *guard) checkSite(r *http.Request) error {
	if !g.isOpen(r) {
		return nil
	}
	unsafe := *r
	unsafe.Method = http.MethodPost
	return cmp.Or(g.checkHost(r), g.origins.Check(&unsafe))
}

// checkHost prevents DNS rebinding, where a site points its own name at our address, and so becomes our
// origin. That cannot happen to an IP address, to localhost, or to a name for which we have a certificate.
func (g *guard) checkHost(r *http.Request) error {
	name := hostName(r.Host)
	_, err := netip.ParseAddr(name)
	if err == nil || name == "localhost" || r.TLS != nil || slices.Contains(g.hosts, name) || !g.isOpen(r) {
		return nil
	}
	return fmt.Errorf("the host name %s is not allowed without a token: use an IP address, or set admin.Options.Hosts or Token in the program", escape.Short(name))
}

// hostName returns the name or address in a Host header, in its canonical form.
func hostName(host string) string {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	return strings.ToLower(strings.TrimSuffix(strings.Trim(host, "[]"), "."))
}
