package client

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/api"
)

// ChangeTags sets and removes tags of an agent until it restarts, and returns all its tags. Other
// programs answer 501.
func (c *Client) ChangeTags(ctx context.Context, set map[string]string, unset []string) (map[string]string, error) {
	if err := checkText(slices.Concat(slices.Collect(maps.Keys(set)), slices.Collect(maps.Values(set)), unset)...); err != nil {
		return nil, err
	}
	return post[map[string]string](ctx, c, "/api/v1/tags", api.TagsRequest{Set: set, Unset: unset})
}

// Leave makes an agent leave the cluster and exit, and returns its member. Other programs
// answer 501.
func (c *Client) Leave(ctx context.Context) (selkie.Member, error) {
	return post[selkie.Member](ctx, c, "/api/v1/leave", nil)
}

// LeaveForRestart is [Client.Leave] for an agent that will be started again within 30 seconds. DNS
// and [Client.Services] keep its services meanwhile. With --data-dir, it also keeps its instances
// and the results of its health checks.
func (c *Client) LeaveForRestart(ctx context.Context) (selkie.Member, error) {
	return post[selkie.Member](ctx, c, "/api/v1/leave/restart", nil)
}

// Reload makes an agent read its config file and key file again. Other programs answer 501.
func (c *Client) Reload(ctx context.Context) (Reloaded, error) {
	return post[Reloaded](ctx, c, "/-/reload", nil)
}

// Log returns the log of an agent from now on, as lines of JSON. The caller closes the reader.
// Other programs answer 501.
func (c *Client) Log(ctx context.Context, level slog.Level) (io.ReadCloser, error) {
	return c.open(ctx, http.MethodGet, "/api/v1/log?level="+url.QueryEscape(level.String()), nil)
}

// Keys returns the encryption keys that an agent has or knows of. Other programs answer 501 to all
// key methods.
func (c *Client) Keys(ctx context.Context) (Keys, error) { return get[Keys](ctx, c, "/api/v1/keys") }

// AddKey makes an agent accept another key. The key is a secret, so this fails without sending it
// unless the endpoint is a unix socket. The caller has to make sure that no other user could have
// created the socket. The status is 409 for a retired key whose grace period has ended.
func (c *Client) AddKey(ctx context.Context, key selkie.Key) (Keys, error) {
	if !c.socket {
		return Keys{}, errors.New("client: keys are sent through a unix socket only")
	}
	return post[Keys](ctx, c, "/api/v1/keys/add", api.NewKeyRequest{Key: key.Reveal()})
}

// UseKey makes an agent encrypt with a key that it accepts. Without force, the status is 409 if
// that would cut members off.
func (c *Client) UseKey(ctx context.Context, id selkie.KeyID, force bool) (Keys, error) {
	return post[Keys](ctx, c, "/api/v1/keys/use", api.KeyRequest{ID: id.String(), Force: force})
}

// RetireKey makes an agent drop a key after a grace period of at most 45 days. A negative period
// means the default of the agent. Unless force is set, the status is 409 if members may still use
// the key. Another call can only shorten the period, and succeeds if the key is gone.
func (c *Client) RetireKey(ctx context.Context, id selkie.KeyID, grace time.Duration, force bool) (Keys, error) {
	req := api.KeyRequest{ID: id.String(), Force: force}
	if grace >= 0 {
		req.GraceSeconds = new(grace.Seconds())
	}
	return post[Keys](ctx, c, "/api/v1/keys/retire", req)
}
