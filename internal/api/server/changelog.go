package server

import (
	"cmp"
	"context"
	"encoding/hex"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/selkie-go/selkie/internal/api"
)

// A ChangeLog has a line for each admitted request that may change something.
type ChangeLog struct {
	Log *slog.Logger // It must not block.
	// Caller returns the address or the user of a request's client.
	Caller func(*http.Request) string
}

// A change is the writer of a logged request, and collects what its line will say. Only the
// goroutine of the handler uses it.
type change struct {
	http.ResponseWriter
	status    int
	body      any // body points to the decoded request, or is nil.
	applied   int // applied counts the written entries of a batch.
	isOmitted bool
}

type changeKey struct{}

// WriteHeader implements [http.ResponseWriter].
func (c *change) WriteHeader(status int) {
	c.status = status
	c.ResponseWriter.WriteHeader(status)
}

// Unwrap serves [http.ResponseController].
func (c *change) Unwrap() http.ResponseWriter { return c.ResponseWriter }

// OmitChange keeps a request out of the log of changes, as is right for a renewal.
func OmitChange(ctx context.Context) {
	if c, ok := ctx.Value(changeKey{}).(*change); ok {
		c.isOmitted = true
	}
}

func noteBody(ctx context.Context, body any) {
	if c, ok := ctx.Value(changeKey{}).(*change); ok {
		c.body = body
	}
}

func noteApplied(ctx context.Context, applied int) {
	if c, ok := ctx.Value(changeKey{}).(*change); ok {
		c.applied = applied
	}
}

// mayChange reports whether a route can change something.
func mayChange(pattern string) bool {
	switch pattern {
	case "POST /api/v1/query":
		return true
	case "POST /api/v1/sync":
		return false
	}
	needed, _ := LeastRole(pattern)
	return needed > RoleRead && !strings.HasPrefix(pattern, "GET ")
}

// wrap returns a handler that logs the changes of a route. The log may be nil.
func (l *ChangeLog) wrap(pattern string, h http.HandlerFunc) http.HandlerFunc {
	if l == nil || !mayChange(pattern) {
		return h
	}
	return func(w http.ResponseWriter, r *http.Request) {
		caller := l.Caller(r) // The connection may be closed afterwards.
		c := &change{ResponseWriter: w, status: http.StatusOK}
		h(c, r.WithContext(context.WithValue(r.Context(), changeKey{}, c)))
		if c.isOmitted {
			return
		}
		line := []any{"operation", pattern, "status", c.status, "role", roleIn(r.Context()).String(), "caller", caller}
		l.Log.Info("change", append(line, c.target(r)...)...)
	}
}

// target returns the attributes that say what was changed. It names each field that may be logged,
// so that no value, payload or secret gets there. The name of a holder may contain its secret.
func (c *change) target(r *http.Request) []any {
	switch body := c.body.(type) {
	case *api.WriteRequest:
		return []any{"map", clip(r.PathValue("map")), "key", clip(body.Key), "deleted", body.Deleted}
	case *api.BatchRequest:
		return batchTarget(r.PathValue("map"), body.Entries, c.applied)
	case *api.AcquireRequest:
		return []any{"lease", clip(r.PathValue("name")), "services", clip(slices.Sorted(maps.Keys(body.Services))...)}
	case *api.ReleaseRequest:
		return []any{"lease", clip(r.PathValue("name"))}
	case *api.EvictRequest:
		return []any{"lease", clip(body.Lease)}
	case *api.FoundRequest:
		return []any{"voters", clip(body.Voters...), "force", body.Force}
	case *api.RegisterRequest:
		return []any{"service", clip(body.Service), "addr", clip(body.Addr), "failing", body.Failure != ""}
	case *api.DeregisterRequest:
		return []any{"service", clip(body.Service), "addr", clip(body.Addr)}
	case *api.DrainServiceRequest:
		return []any{"service", clip(body.Service)}
	case *api.ResumeServiceRequest:
		return []any{"service", clip(body.Service)}
	case *api.TagsRequest:
		return []any{"set", clip(slices.Sorted(maps.Keys(body.Set))...), "unset", clip(body.Unset...)}
	case *api.JoinRequest:
		return []any{"seeds", clip(body.Seeds...)}
	case *api.ForgetRequest:
		return []any{"member", clip(body.Addr)}
	case *api.SendRequest:
		return []any{"to", clip(body.To)}
	case *api.QueryRequest:
		return []any{"to", clip(cmp.Or(body.To, api.All)), "tags", clip(slices.Sorted(maps.Keys(body.Tags))...)}
	case *api.KeyRequest:
		if _, err := hex.DecodeString(body.ID); err == nil && len(body.ID) == keyIDLength {
			return []any{"key_id", body.ID} // Any other text may be the key itself.
		}
	}
	return nil
}

const keyIDLength = 8

func batchTarget(name string, entries []api.WriteRequest, applied int) []any {
	var keys []string
	deletions := 0
	for _, e := range entries[:applied] {
		keys = append(keys, e.Key)
		if e.Deleted {
			deletions++
		}
	}
	return []any{"map", clip(name), "applied", applied, "deletions", deletions, "keys", clip(keys...)}
}

// maxLogged is how many bytes of a caller's text are logged. Any valid key fits.
const maxLogged = 256

// clip joins some texts of a caller, and shortens the result. The log's handler escapes it.
func clip(texts ...string) string {
	text := strings.Join(texts, ",")
	if len(text) > maxLogged {
		return strings.ToValidUTF8(text[:maxLogged], "") + "..."
	}
	return text
}
