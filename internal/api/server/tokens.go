package server

import (
	"crypto/subtle"
	"net/http"
	"slices"

	"github.com/selkie-go/selkie/internal/input"
)

// Tokens are the tokens that a server accepts. Empty ones match no request.
type Tokens struct {
	ByRole [NumRoles][]string
	Reload []string // These are accepted for POST /-/reload, and for nothing else.
}

// SetTokens replaces [Config.Token]. From then on every untrusted request needs a token, even if
// there is none. It ends the running requests whose tokens have lost their role. Any goroutine may
// call it, and the lists must not change afterwards.
func (s *Server) SetTokens(tokens Tokens) {
	s.guard.tokens.Store(&tokens)
	s.guard.endRevoked()
}

// roleOf returns the role that the token of a request gives it.
func (t *Tokens) roleOf(r *http.Request) Role {
	for role, accepted := range t.ByRole {
		if hasAnyToken(r, accepted) {
			return Role(role)
		}
	}
	isReload := r.Method == http.MethodPost && r.URL.EscapedPath() == "/-/reload"
	if isReload && hasAnyToken(r, t.Reload) {
		return RoleAdmin
	}
	return RoleNone
}

// hasAnyToken reports whether a request has one of the accepted tokens. The scheme may be in any
// letter case, see RFC 9110, 11.1. A client may also send invisible characters copied from a token
// file.
func hasAnyToken(r *http.Request, accepted []string) bool {
	shown, _ := input.CutKeyword(r.Header.Get("Authorization"), "Bearer ")
	return slices.ContainsFunc(accepted, func(token string) bool {
		return token != "" && (isToken(shown, token) || isToken(input.Trim(shown), token))
	})
}

func isToken(shown, token string) bool {
	return subtle.ConstantTimeCompare([]byte(shown), []byte(token)) == 1
}
