package main

import (
	"context"
	"net/http"
	"time"

	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/internal/api"
)

// writeSynced writes an entry, and waits until all writes through the agent are safe. Unlike
// [client.Client.WriteSync], it warns if the agent has the only copy.
func (a *app) writeSynced(ctx context.Context, c *client.Client, name string, e client.Entry, timeout time.Duration) error {
	request := api.WriteRequest{
		Key:            e.Key,
		KeyBytes:       e.KeyBytes,
		Value:          e.Value,
		Deleted:        e.Deleted,
		Sync:           true,
		TimeoutSeconds: timeout.Seconds(),
	}
	var written api.Written
	if err := c.Call(ctx, http.MethodPost, api.MapPath(name), request, &written); err != nil {
		return err
	}
	if !written.Synced {
		return exit.Errorf(exit.Failed, "written, but the agent has not confirmed the sync")
	}
	a.warnOfOnlyCopy(written)
	return nil
}

// syncEarlierWrites waits until all writes through the agent are safe.
func (a *app) syncEarlierWrites(ctx context.Context, timeout time.Duration) error {
	var written api.Written
	err := a.tell(ctx, timeout+answerTime, func(c *client.Client, ctx context.Context) error {
		return c.Call(ctx, http.MethodPost, "/api/v1/sync", api.SyncRequest{TimeoutSeconds: timeout.Seconds()}, &written)
	})
	a.warnOfOnlyCopy(written)
	return err
}

func (a *app) warnOfOnlyCopy(written api.Written) {
	if written.OnlyCopy {
		a.warn("all other members are down, so this agent has the only copy")
	}
}
