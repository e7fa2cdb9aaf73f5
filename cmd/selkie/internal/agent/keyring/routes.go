package keyring

import (
	"errors"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/api/server"
	"github.com/selkie-go/selkie/internal/input"
	"github.com/selkie-go/selkie/transport/sealed"
)

type routes struct {
	keys     *Keyring
	changing sync.Locker
}

// Routes returns the handlers of the API that list and change the keys. A change holds the lock,
// which a reload must also hold from reading the key file until [Keyring.Reload] has returned.
// Otherwise the reload could undo the change.
func (k *Keyring) Routes(changing sync.Locker) server.Routes {
	h := routes{keys: k, changing: changing}
	return server.Routes{
		"GET /api/v1/keys":         h.getKeys,
		"POST /api/v1/keys/add":    h.postAdd,
		"POST /api/v1/keys/use":    h.postUse,
		"POST /api/v1/keys/retire": h.postRetire,
	}
}

// hasKeys reports whether the agent has a key file, and refuses the request otherwise.
func (h routes) hasKeys(w http.ResponseWriter) bool {
	if h.keys.HasFile() {
		return true
	}
	why := "the agent has no keys: it was started without --key-file; 'selkie help keys' says how a running cluster gets its first key"
	if slices.ContainsFunc(h.keys.node.Keys(), func(k selkie.KeyStatus) bool { return k.Held }) {
		why = "the agent was started without --key-file, and uses the key of its user: to manage keys, restart all members with a key file"
	}
	server.Refuse(w, http.StatusConflict, why)
	return false
}

func (h routes) getKeys(w http.ResponseWriter, _ *http.Request) {
	if h.hasKeys(w) {
		server.Answer(w, h.keys.Describe())
	}
}

// postAdd adds a key. It works through a unix socket only.
func (h routes) postAdd(w http.ResponseWriter, r *http.Request) {
	if !server.IsTrusted(r) {
		server.Refuse(w, http.StatusForbidden, "keys are accepted through a unix socket only")
		return
	}
	var req api.NewKeyRequest
	if !h.hasKeys(w) || !server.ReadBody(w, r, 1<<10, &req) {
		return
	}
	key, err := selkie.ParseKey(input.Bare(req.Key))
	if err != nil {
		server.Refuse(w, http.StatusBadRequest, "key must be 32 bytes in base64")
		return
	}
	h.changing.Lock()
	defer h.changing.Unlock()
	if err := h.keys.add(key, req.Force); err != nil {
		server.Refuse(w, http.StatusConflict, err.Error())
		return
	}
	server.Answer(w, h.keys.Describe())
}

func (h routes) postUse(w http.ResponseWriter, r *http.Request) {
	h.changeKeys(w, r, func(id selkie.KeyID, req api.KeyRequest) error {
		return h.keys.use(id, req.Force)
	})
}

func (h routes) postRetire(w http.ResponseWriter, r *http.Request) {
	h.changeKeys(w, r, func(id selkie.KeyID, req api.KeyRequest) error {
		grace := h.keys.grace
		if id == selkie.NoKey().ID() { // Nobody expects unencrypted packets to be accepted for another day.
			grace = 0
		}
		if req.GraceSeconds != nil {
			grace = time.Duration(*req.GraceSeconds * float64(time.Second))
		}
		if grace < 0 || grace > MaxGrace {
			return errGrace
		}
		return h.keys.retire(id, req.Force, grace)
	})
}

// MaxGrace is the longest grace period. Members that are down are not remembered for longer.
const MaxGrace = 45 * 24 * time.Hour

var errGrace = errors.New("grace_seconds must be from 0 to 45 days")

// changeKeys handles a request with the id of a key.
func (h routes) changeKeys(w http.ResponseWriter, r *http.Request, do func(selkie.KeyID, api.KeyRequest) error) {
	var req api.KeyRequest
	if !h.hasKeys(w) || !server.ReadBody(w, r, 1<<10, &req) {
		return
	}
	id, err := sealed.ParseKeyID(input.Bare(req.ID))
	if err != nil {
		server.Refuse(w, http.StatusBadRequest, err.Error())
		return
	}
	h.changing.Lock()
	defer h.changing.Unlock()
	if !server.Exempt(r) { // The token was revoked while the request waited.
		return
	}
	switch err := do(id, req); {
	case err == nil:
		server.Answer(w, h.keys.Describe())
	case errors.Is(err, errUnknownKey):
		server.Refuse(w, http.StatusNotFound, err.Error())
	case errors.Is(err, errGrace):
		server.Refuse(w, http.StatusBadRequest, err.Error())
	default:
		server.Refuse(w, http.StatusConflict, err.Error())
	}
}
