package client

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"net/url"
	"time"

	"github.com/selkie-go/selkie/internal/api"
)

// Send sends a payload of at most 1 MiB to the member at addr, as [selkie.Node.Send] does.
func (c *Client) Send(ctx context.Context, addr string, payload []byte) error {
	return c.Call(ctx, http.MethodPost, "/api/v1/send", api.SendRequest{To: addr, Payload: payload}, nil)
}

// Broadcast sends a payload to all other members, as [selkie.Node.Broadcast] does.
func (c *Client) Broadcast(ctx context.Context, payload []byte) error {
	return c.Call(ctx, http.MethodPost, "/api/v1/broadcast", api.BroadcastRequest{Payload: payload}, nil)
}

// Query sends a question to the member at addr, or to all active members if addr is empty. It returns a
// response for each as it arrives. The timeout must be positive and at most an hour. An error ends the
// sequence; the failure of one member is in its response instead.
func (c *Client) Query(ctx context.Context, addr string, question []byte, timeout time.Duration) iter.Seq2[Response, error] {
	req := api.QueryRequest{To: addr, Payload: question, TimeoutSeconds: timeout.Seconds()}
	return stream[Response](ctx, c, http.MethodPost, "/api/v1/query", req, "")
}

// Entries returns all entries of the shared map with a name.
func (c *Client) Entries(ctx context.Context, name string) ([]Entry, error) {
	return get[[]Entry](ctx, c, mapPath(name))
}

// Entry returns one entry of a shared map. The status is 404 if the key has no value.
func (c *Client) Entry(ctx context.Context, name, key string) (Entry, error) {
	return get[Entry](ctx, c, mapPath(name)+"?key="+url.QueryEscape(key))
}

// WatchMap returns all entries of a shared map, and then each change. The sequence ends as that of
// [Client.Events] does.
func (c *Client) WatchMap(ctx context.Context, name string) iter.Seq2[Entry, error] {
	return stream[Entry](ctx, c, http.MethodGet, mapPath(name)+"?watch=true", nil, "")
}

// Write sets an entry of a shared map, or deletes it if e.Deleted is set. The key has to be UTF-8.
func (c *Client) Write(ctx context.Context, name string, e Entry) error {
	if err := checkText(e.Key); err != nil {
		return err
	}
	return c.Call(ctx, http.MethodPost, mapPath(name), api.WriteRequest{Key: e.Key, Value: e.Value, Deleted: e.Deleted}, nil)
}

// WriteSync is [Client.Write] followed by [selkie.Node.Sync]. The timeout is at most an hour, and zero
// means 10 seconds. After it the status is 504. The error wraps [errors.ErrUnsupported] if an agent is too
// old to wait. In both cases the write is not undone.
func (c *Client) WriteSync(ctx context.Context, name string, e Entry, timeout time.Duration) error {
	if err := checkText(e.Key); err != nil {
		return err
	}
	req := api.WriteRequest{Key: e.Key, Value: e.Value, Deleted: e.Deleted, Sync: true, TimeoutSeconds: timeout.Seconds()}
	written, err := post[api.Written](ctx, c, mapPath(name), req)
	if err == nil && !written.Synced {
		return fmt.Errorf("client: written, but the agent does not wait for a sync: %w", errors.ErrUnsupported)
	}
	return err
}

func mapPath(name string) string { return "/api/v1/maps/" + url.PathEscape(name) }
