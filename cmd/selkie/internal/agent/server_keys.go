package agent

import (
	"errors"
	"net/http"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/api/server"
	"github.com/selkie-go/selkie/internal/input"
	"github.com/selkie-go/selkie/transport/sealed"
)

// hasKeys reports whether the agent has keys, and refuses the request otherwise.
func (g *agent) hasKeys(w http.ResponseWriter) bool {
	has := g.keys.hasFile()
	if !has {
		server.Refuse(w, http.StatusConflict, "the agent has no keys: it was started without --key-file; 'selkie help keys' says how a running cluster gets its first key")
	}
	return has
}

func (g *agent) getKeys(w http.ResponseWriter, _ *http.Request) {
	if g.hasKeys(w) {
		server.Answer(w, g.keys.describe())
	}
}

// postAdd adds a key. It works through a unix socket only.
func (g *agent) postAdd(w http.ResponseWriter, r *http.Request) {
	if !server.IsTrusted(r) {
		server.Refuse(w, http.StatusForbidden, "keys are accepted through a unix socket only")
		return
	}
	var req api.NewKeyRequest
	if !g.hasKeys(w) || !server.ReadBody(w, r, 1<<10, &req) {
		return
	}
	key, err := selkie.ParseKey(input.Bare(req.Key))
	if err != nil {
		server.Refuse(w, http.StatusBadRequest, "key must be 32 bytes in base64")
		return
	}
	g.reloading.Lock()
	defer g.reloading.Unlock()
	if err := g.keys.add(key, req.Force); err != nil {
		server.Refuse(w, http.StatusConflict, err.Error())
		return
	}
	server.Answer(w, g.keys.describe())
}

func (g *agent) postUse(w http.ResponseWriter, r *http.Request) {
	g.changeKeys(w, r, func(id selkie.KeyID, req api.KeyRequest) error {
		return g.keys.use(id, req.Force)
	})
}

func (g *agent) postRetire(w http.ResponseWriter, r *http.Request) {
	g.changeKeys(w, r, func(id selkie.KeyID, req api.KeyRequest) error {
		grace := g.keys.grace
		if id == selkie.NoKey().ID() { // Nobody expects unencrypted packets to be accepted for another day.
			grace = 0
		}
		if req.GraceSeconds != nil {
			grace = time.Duration(*req.GraceSeconds * float64(time.Second))
		}
		if grace < 0 || grace > MaxGrace {
			return errGrace
		}
		return g.keys.retire(id, req.Force, grace)
	})
}

// MaxGrace is the longest grace period. Members that are down are not remembered for longer.
const MaxGrace = 45 * 24 * time.Hour

var errGrace = errors.New("grace_seconds must be from 0 to 45 days")

// changeKeys handles a request with the id of a key.
func (g *agent) changeKeys(w http.ResponseWriter, r *http.Request, do func(selkie.KeyID, api.KeyRequest) error) {
	var req api.KeyRequest
	if !g.hasKeys(w) || !server.ReadBody(w, r, 1<<10, &req) {
		return
	}
	id, err := sealed.ParseKeyID(input.Bare(req.ID))
	if err != nil {
		server.Refuse(w, http.StatusBadRequest, err.Error())
		return
	}
	g.reloading.Lock()
	defer g.reloading.Unlock()
	if !server.Exempt(r) { // The token was revoked while the request waited.
		return
	}
	switch err := do(id, req); {
	case err == nil:
		server.Answer(w, g.keys.describe())
	case errors.Is(err, errUnknownKey):
		server.Refuse(w, http.StatusNotFound, err.Error())
	case errors.Is(err, errGrace):
		server.Refuse(w, http.StatusBadRequest, err.Error())
	default:
		server.Refuse(w, http.StatusConflict, err.Error())
	}
}
