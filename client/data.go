package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"net/http"
	"slices"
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

// Query sends a question to the member at addr, or to all active members if addr is empty. It
// returns a response for each as it arrives. The timeout must be positive and at most an hour. An
// error ends the sequence; the failure of one member is in its response instead.
func (c *Client) Query(ctx context.Context, addr string, question []byte, timeout time.Duration) iter.Seq2[Response, error] {
	req := api.QueryRequest{To: addr, Payload: question, TimeoutSeconds: timeout.Seconds()}
	return stream[Response](ctx, c, http.MethodPost, "/api/v1/query", req, "")
}

// QueryTagged sends a question as [Client.Query] does, to the active members that have all the
// given tags. Each value is a regular expression that must match the whole value of the tag. The
// status is 404 if no member matches.
func (c *Client) QueryTagged(ctx context.Context, tags map[string]string, question []byte, timeout time.Duration) iter.Seq2[Response, error] {
	if len(tags) == 0 {
		return failed[Response](errors.New("client: no tags were given"))
	}
	if err := checkText(slices.AppendSeq(slices.Collect(maps.Keys(tags)), maps.Values(tags))...); err != nil {
		return failed[Response](err)
	}
	req := api.QueryRequest{To: api.All, Tags: tags, Payload: question, TimeoutSeconds: timeout.Seconds()}
	return stream[Response](ctx, c, http.MethodPost, "/api/v1/query", req, "")
}

// Maps returns the shared maps that have keys, sorted by name.
func (c *Client) Maps(ctx context.Context) ([]Map, error) { return get[[]Map](ctx, c, "/api/v1/maps") }

// Entries returns all entries of the shared map with a name. The API cannot carry the names "" and
// "/": for these the error of each method wraps [errors.ErrUnsupported].
func (c *Client) Entries(ctx context.Context, name string) ([]Entry, error) {
	path, err := mapPath(name)
	if err != nil {
		return nil, err
	}
	return get[[]Entry](ctx, c, path)
}

// Entry returns one entry of a shared map. The status is 404 if the key has no value.
func (c *Client) Entry(ctx context.Context, name, key string) (Entry, error) {
	path, err := mapPath(name)
	if err != nil {
		return Entry{}, err
	}
	return c.getEntry(ctx, path, key)
}

// WatchMap returns all entries of a shared map, and then each change. The sequence ends after an
// error, or when the member stops. To keep a copy of the map, use [Client.WatchMapBatches].
func (c *Client) WatchMap(ctx context.Context, name string) iter.Seq2[Entry, error] {
	path, err := mapPath(name)
	if err != nil {
		return failed[Entry](err)
	}
	return stream[Entry](ctx, c, http.MethodGet, path+"?watch=true", nil, "")
}

// A Batch has some entries of a shared map.
type Batch struct {
	// Snapshot says that these are all entries of the map, so that they replace those of earlier
	// batches.
	Snapshot bool    `json:"snapshot"`
	Entries  []Entry `json:"entries"`
}

// WatchMapBatches returns a snapshot of a shared map, and then its changes, as
// [selkie.Map.WatchBatches] does. The sequence ends after an error, or when the member stops. The
// status is 503 if the member is not ready or has not found its cluster.
func (c *Client) WatchMapBatches(ctx context.Context, name string) iter.Seq2[Batch, error] {
	path, err := mapPath(name)
	if err != nil {
		return failed[Batch](err)
	}
	return stream[Batch](ctx, c, http.MethodGet, path+"?watch=batches", nil, "")
}

// Write sets an entry of a shared map, or deletes it if e.Deleted is set. The key has to be UTF-8.
// It returns once the agent's disk has the write, and another member if one answers soon. An agent
// that saves no maps waits for another member, unless it is the whole cluster. The status is 502 if
// the disk fails, and 504 after ten seconds. Neither error undoes the write.
func (c *Client) Write(ctx context.Context, name string, e Entry) error {
	return c.write(ctx, name, writeOf(e), nil)
}

// WriteSync is [Client.Write] followed by [selkie.Node.Sync]. The timeout is at most an hour, and
// zero means 10 seconds. If it expires, the status is 504. The write is not undone.
func (c *Client) WriteSync(ctx context.Context, name string, e Entry, timeout time.Duration) error {
	req := writeOf(e)
	req.Sync = true
	req.TimeoutSeconds = timeout.Seconds()
	var written api.Written
	err := c.write(ctx, name, req, &written)
	if err == nil && !written.Synced {
		return fmt.Errorf("client: written, but the agent has not confirmed the sync: %w", errors.ErrUnsupported)
	}
	return err
}

func writeOf(e Entry) api.WriteRequest {
	if e.Deleted {
		return api.WriteRequest{Key: e.Key, KeyBytes: e.KeyBytes, Deleted: true}
	}
	if e.Value == nil && e.ValueText != nil {
		e.Value = []byte(*e.ValueText)
	}
	return api.WriteRequest{Key: e.Key, KeyBytes: e.KeyBytes, Value: e.Value}
}

func (c *Client) write(ctx context.Context, name string, req api.WriteRequest, result any) error {
	path, err := mapPath(name)
	if err = cmp.Or(err, checkText(req.Key)); err != nil {
		return err
	}
	if !req.Deleted && req.KeyBytes == nil {
		err := c.putValue(ctx, path, req, result)
		if !isTurnedAway(err) {
			return err
		}
	}
	return c.Call(ctx, http.MethodPost, path, req, result)
}

func mapPath(name string) (string, error) {
	if err := api.CheckMapName(name); err != nil {
		return "", fmt.Errorf("client: %w", err)
	}
	return api.MapPath(name), nil
}
