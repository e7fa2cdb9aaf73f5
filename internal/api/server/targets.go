package server

import (
	"cmp"
	"encoding/hex"
	"maps"
	"slices"
	"strings"

	"github.com/selkie-go/selkie/internal/api"
)

// A target returns the attributes with which the log of changes says what was changed. It names
// each field that may be logged, so that no value, payload or secret gets there. The name of a
// holder may contain its secret.
type target func(*change) []any

// fromBody returns the target of a route whose handler decodes a T. It has no attributes if the
// request was refused before that.
func fromBody[T any](describe func(*change, *T) []any) target {
	return func(c *change) []any {
		body, ok := c.body.(*T)
		if !ok {
			return nil
		}
		return describe(c, body)
	}
}

func writeTarget(c *change, body *api.WriteRequest) []any {
	return []any{"map", clip(c.request.PathValue("map")), "key", clip(body.Key), "deleted", body.Deleted}
}

func acquireTarget(c *change, body *api.AcquireRequest) []any {
	return []any{"lease", clip(c.request.PathValue("name")), "services", clip(slices.Sorted(maps.Keys(body.Services))...)}
}

func claimsTarget(_ *change, body *api.ClaimsRequest) []any {
	var leases []string
	for _, c := range body.Claims {
		leases = append(leases, c.Lease)
	}
	return []any{"leases", clip(leases...)}
}

func releaseTarget(c *change, _ *api.ReleaseRequest) []any {
	return []any{"lease", clip(c.request.PathValue("name"))}
}

func evictTarget(_ *change, body *api.EvictRequest) []any {
	return []any{"lease", clip(body.Lease)}
}

func foundTarget(_ *change, body *api.FoundRequest) []any {
	return []any{"voters", clip(body.Voters...), "force", body.Force}
}

func registerTarget(_ *change, body *api.RegisterRequest) []any {
	return []any{"service", clip(body.Service), "addr", clip(body.Addr), "failing", body.Failure != ""}
}

func deregisterTarget(_ *change, body *api.DeregisterRequest) []any {
	return []any{"service", clip(body.Service), "addr", clip(body.Addr)}
}

func drainServiceTarget(_ *change, body *api.DrainServiceRequest) []any {
	return []any{"service", clip(body.Service)}
}

func resumeServiceTarget(_ *change, body *api.ResumeServiceRequest) []any {
	return []any{"service", clip(body.Service)}
}

func tagsTarget(_ *change, body *api.TagsRequest) []any {
	return []any{"set", clip(slices.Sorted(maps.Keys(body.Set))...), "unset", clip(body.Unset...)}
}

func joinTarget(_ *change, body *api.JoinRequest) []any {
	if body.Force {
		return []any{"seeds", clip(body.Seeds...), "force", true}
	}
	return []any{"seeds", clip(body.Seeds...)}
}

func forgetTarget(_ *change, body *api.ForgetRequest) []any {
	return []any{"member", clip(body.Addr)}
}

func sendTarget(_ *change, body *api.SendRequest) []any {
	return []any{"to", clip(body.To)}
}

func queryTarget(_ *change, body *api.QueryRequest) []any {
	return []any{"to", clip(cmp.Or(body.To, api.All)), "tags", clip(slices.Sorted(maps.Keys(body.Tags))...)}
}

const keyIDLength = 8

func keyTarget(_ *change, body *api.KeyRequest) []any {
	if _, err := hex.DecodeString(body.ID); err != nil || len(body.ID) != keyIDLength {
		return nil // Any other text than an ID may be the key itself.
	}
	return []any{"key_id", body.ID}
}

func batchTarget(c *change, body *api.BatchRequest) []any {
	var keys []string
	deletions := 0
	for _, e := range body.Entries[:c.applied] {
		keys = append(keys, e.Key)
		if e.Deleted {
			deletions++
		}
	}
	return []any{"map", clip(c.request.PathValue("map")), "applied", c.applied, "deletions", deletions, "keys", clip(keys...)}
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
