package leases

import (
	"context"
	"net/http"
	"sync"
	"sync/atomic"

	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/api/server"
)

// This file serves the request with which a client renews all its leases at once.

// maxOpenClaims limits the claims of all such requests that have no answer yet. It leaves room for
// clients that repeat a request after a timeout.
const maxOpenClaims = 4 * api.MaxClaims

// postClaims treats each claim as a request of its own. They run side by side, so that they share
// one request to the voters.
func (l *leaseRoutes) postClaims(ctx context.Context, req api.ClaimsRequest) (any, error) {
	count := int64(len(req.Claims))
	defer l.openClaims.Add(-count)
	if l.openClaims.Add(count) > maxOpenClaims {
		return nil, server.WithStatus(http.StatusTooManyRequests, "%w: it serves no more than %d claims at a time", errBusy, maxOpenClaims)
	}

	results := make([]api.ClaimResult, len(req.Claims))
	var hasChanged atomic.Bool
	var running sync.WaitGroup
	for i, claim := range req.Claims {
		running.Go(func() {
			granted, isChange, err := l.serveClaim(ctx, claimOf(claim.Lease, claim.AcquireRequest))
			results[i] = resultOf(granted, err)
			if isChange {
				hasChanged.Store(true)
			}
		})
	}
	running.Wait()
	if !hasChanged.Load() {
		server.OmitChange(ctx)
	}
	return api.ClaimsAnswer{Results: results}, nil
}

func resultOf(granted api.Granted, err error) api.ClaimResult {
	if err != nil {
		return api.ClaimResult{Status: server.StatusOf(err), Error: err.Error()}
	}
	return api.ClaimResult{Status: http.StatusOK, Granted: &granted}
}
