package leases

import (
	"context"
	"net/http"
	"slices"
	"sync"

	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/api/server"
	"github.com/selkie-go/selkie/leader"
)

// This file serves the request with which a client renews all its leases at once.

// maxOpenClaims limits the claims of all such requests that have no answer yet. It leaves room for
// clients that repeat a request after a timeout.
const maxOpenClaims = 4 * api.MaxClaims

// A servedClaim is the result of [leaseRoutes.serveClaim].
type servedClaim struct {
	granted  api.Granted
	isChange bool
	err      error
}

// postClaims answers each claim as if it were a request of its own.
func (l *leaseRoutes) postClaims(ctx context.Context, req api.ClaimsRequest) (any, error) {
	count := int64(len(req.Claims))
	defer l.openClaims.Add(-count)
	if l.openClaims.Add(count) > maxOpenClaims {
		return nil, server.WithStatus(http.StatusTooManyRequests, "%w: it serves no more than %d claims at a time", errBusy, maxOpenClaims)
	}

	claims := make([]leaseClaim, len(req.Claims))
	for i, c := range req.Claims {
		claims[i] = claimOf(c.Lease, c.AcquireRequest)
	}
	served := l.serveClaims(ctx, claims)
	if !slices.ContainsFunc(served, func(s servedClaim) bool { return s.isChange }) {
		server.OmitChange(ctx)
	}
	results := make([]api.ClaimResult, len(served))
	for i := range served {
		results[i] = served[i].result()
	}
	return api.ClaimsAnswer{Results: results}, nil
}

// serveClaims gives the plain claims to the group in one call. Each other claim gets a goroutine,
// because it may have to stand back, or to offer its lease to the standbys.
func (l *leaseRoutes) serveClaims(ctx context.Context, claims []leaseClaim) []servedClaim {
	served := make([]servedClaim, len(claims))
	plain := make([]leader.Claim, 0, len(claims))
	positions := make([]int, 0, len(claims))
	var running sync.WaitGroup
	defer running.Wait()
	for i := range claims {
		c, s := &claims[i], &served[i]
		if len(c.services) > 0 || c.checkNames() != nil {
			running.Go(func() { s.granted, s.isChange, s.err = l.serveClaim(ctx, *c) })
			continue
		}
		plain = append(plain, leader.Claim{Lease: c.lease, Holder: c.holder, TTL: c.ttl})
		positions = append(positions, i)
	}

	limited, cancel := within(ctx, answerTime)
	defer cancel()
	for i, result := range l.group.TryAcquireAll(limited, plain) {
		s := &served[positions[i]]
		s.granted, s.isChange, s.err = l.settle(ctx, claims[positions[i]], result.Grant, result.Err)
	}
	return served
}

func (s *servedClaim) result() api.ClaimResult {
	if s.err != nil {
		return api.ClaimResult{Status: server.StatusOf(s.err), Error: s.err.Error()}
	}
	return api.ClaimResult{Status: http.StatusOK, Granted: &s.granted}
}
