package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/selkie-go/selkie/internal/api"
)

// WriteBatch sets and deletes up to 1,000 entries of a shared map in one request, whose JSON may
// take 1 MiB. The entries are applied in order, but not atomically. If one is invalid, none is
// applied, and the error has its index.
//
// It returns how many entries were applied, also with an error. The status is 429 if the maps are
// full, or if the agent has reached its rate of writes while another member is behind; in the
// second case, send the rest after a pause. If no answer has arrived, more may have been applied
// than it returns.
//
// Unless syncTimeout is zero, it then waits for at most that long as [Client.WriteSync] does.
func (c *Client) WriteBatch(ctx context.Context, name string, entries []Entry, syncTimeout time.Duration) (applied int, err error) {
	path, err := mapPath(name)
	if err != nil {
		return 0, err
	}
	req := api.BatchRequest{
		Entries:        make([]api.WriteRequest, len(entries)),
		Sync:           syncTimeout != 0,
		TimeoutSeconds: syncTimeout.Seconds(),
	}
	for i, e := range entries {
		if err := api.CheckText(e.Key); err != nil {
			return 0, fmt.Errorf("client: entries[%d]: %w", i, err)
		}
		req.Entries[i] = writeOf(e)
	}
	err = c.Call(ctx, http.MethodPost, path+api.BatchSuffix, req, nil)
	if err == nil {
		return len(entries), nil
	}
	if failed, ok := errors.AsType[batchError](err); ok {
		return min(max(failed.applied, 0), len(entries)), failed.refusal
	}
	return 0, err
}

// A batchError is a refusal by the route for batches, which says how far it has come.
type batchError struct {
	refusal *Error
	applied int
}

func (e batchError) Error() string { return e.refusal.Error() }
func (e batchError) Unwrap() error { return e.refusal }
