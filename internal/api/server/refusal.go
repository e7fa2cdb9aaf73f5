package server

import (
	"fmt"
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
	RefusalForbidden Refusal = "forbidden" // The token's role does not allow the request.
	RefusalRevoked   Refusal = "revoked"   // The token was revoked while the request was running.
)

func (g *guard) refuseToken(w http.ResponseWriter, r *http.Request) {
	if g.isLocked {
		// The realm tells the web UI not to ask for a token.
		refuseUnauthorized(w, "selkie-locked", "this program serves only its probes: set admin.Options.Token in it, or Public behind a login of its own")
		return
	}
	header := input.Trim(r.Header.Get("Authorization"))
	if header == "" || strings.EqualFold(header, "Bearer") {
		g.report(RefusalMissing, r)
	} else {
		g.report(RefusalWrong, r)
	}
	RefuseToken(w)
}

func (g *guard) refuseRole(w http.ResponseWriter, r *http.Request, role, needed Role) {
	g.report(RefusalForbidden, r)
	if isFromAppSocket(r) {
		Refuse(w, http.StatusForbidden, fmt.Sprintf("this socket has only the %v role, and the request needs the %v role: repeat the command with sudo", role, needed))
		return
	}
	has := fmt.Sprintf("has only the %v role", role)
	if role == RoleMetrics {
		has = "can only read /metrics and /discovery"
	}
	Refuse(w, http.StatusForbidden, fmt.Sprintf("this token %s, and the request needs the %v role: use the %[2]v token or the agent's socket", has, needed))
}

func (g *guard) report(reason Refusal, r *http.Request) {
	if g.refused != nil {
		g.refused(reason, r.RemoteAddr)
	}
}
