package server

import (
	"net/http"
	"strings"

	"github.com/selkie-go/selkie/internal/input"
)

// A Refusal is the reason why a request was refused because of its token.
type Refusal string

// [Config.Refused] gets one of these reasons.
const (
	RefusalMissing   Refusal = "missing"   // The request has no token.
	RefusalWrong     Refusal = "wrong"     // The token is not accepted.
	RefusalForbidden Refusal = "forbidden" // The metrics token was sent to another route.
	RefusalRevoked   Refusal = "revoked"   // The token was revoked while the request was running.
)

func (g *guard) refuse(w http.ResponseWriter, r *http.Request) {
	header := input.Trim(r.Header.Get("Authorization"))
	switch {
	case header == "" || strings.EqualFold(header, "Bearer"):
		g.report(RefusalMissing, r)
		RefuseToken(w)
	case hasAnyToken(r, *g.metricsTokens.Load()):
		g.report(RefusalForbidden, r)
		Refuse(w, http.StatusForbidden, "this token can only read /metrics and /discovery")
	default:
		g.report(RefusalWrong, r)
		RefuseToken(w)
	}
}

func (g *guard) report(reason Refusal, r *http.Request) {
	if g.refused != nil {
		g.refused(reason, r.RemoteAddr)
	}
}
