package main

import (
	"context"
	"net/http"
	"time"

	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/internal/api"
)

// syncEarlierWrites waits until all writes through the agent are safe.
func (a *app) syncEarlierWrites(ctx context.Context, timeout time.Duration) error {
	return a.tell(ctx, timeout+answerTime, func(c *client.Client, ctx context.Context) error {
		return c.Call(ctx, http.MethodPost, "/api/v1/sync", api.SyncRequest{TimeoutSeconds: timeout.Seconds()}, &api.Written{})
	})
}
