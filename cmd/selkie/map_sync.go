package main

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/internal/api"
)

// syncEarlierWrites waits until all writes through the agent are safe.
func (a *app) syncEarlierWrites(ctx context.Context, timeout time.Duration) error {
	return a.tell(ctx, timeout+answerTime, func(c *client.Client, ctx context.Context) error {
		err := c.Call(ctx, http.MethodPost, "/api/v1/sync", api.SyncRequest{TimeoutSeconds: timeout.Seconds()}, &api.Written{})
		return a.acceptMemory(err)
	})
}

// acceptMemory returns the error of an import's sync, or warns instead if the whole cluster is one
// agent that saves no maps. No amount of waiting would make its entries safer.
func (a *app) acceptMemory(err error) error {
	_, isOnlyInMemory := errors.AsType[api.OnlyInMemoryError](err)
	if !isOnlyInMemory {
		return err
	}
	a.warn("the agent is alone and saves no maps, so the entries are only in its memory")
	return nil
}
