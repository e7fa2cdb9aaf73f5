package leader

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/selkie-go/selkie/leader/internal/wire"
)

// A Claim has the arguments of one call of [Group.TryAcquireFor].
type Claim struct {
	Lease  string
	Holder string
	TTL    time.Duration // Zero stands for [Config.TTL].
}

// A Result has the results of one call of [Group.TryAcquireFor].
type Result struct {
	Grant Grant
	Err   error
}

// TryAcquireAll is [Group.TryAcquireFor] for several leases, and returns their results in the same
// order. The renewals among them cost much less than separate calls. Each [Grant.ValidFor] counts
// from just before the call, which returns when the last claim is decided.
func (g *Group) TryAcquireAll(ctx context.Context, claims []Claim) []Result {
	// Each attempt lasts for the whole call, so a release during the shared renewal also keeps the
	// separate call after it from taking the lease again.
	contexts := make([]context.Context, len(claims))
	ends := make([]func() (isReleased bool), len(claims))
	for i, c := range claims {
		contexts[i], ends[i] = g.attempts.begin(ctx, wire.Request{Lease: c.Lease, Holder: c.Holder})
	}

	results := make([]Result, len(claims))
	for _, r := range g.renewTogether(ctx, claims) {
		results[r.position].Grant = Grant{Token: r.previous.token, ValidFor: r.previous.timing.validity()}
	}

	var asking sync.WaitGroup
	for i, c := range claims {
		if results[i].Grant.Token == 0 {
			asking.Go(func() { results[i].Grant, results[i].Err = g.TryAcquireFor(contexts[i], c.Lease, c.Holder, c.TTL) })
		}
	}
	asking.Wait()

	for i, end := range ends {
		isReleased := end()
		if isReleased {
			results[i] = Result{Err: errReleased}
		}
	}
	return results
}

// A renewable is a claim whose holder may still trust its lease.
type renewable struct {
	position int // This is its index among the claims.
	lease    string
	previous receipt
}

// renewTogether renews the claims that have a receipt, in one request. It returns those that were
// renewed, and leaves every failure to a separate call, which can explain it.
func (g *Group) renewTogether(ctx context.Context, claims []Claim) []renewable {
	view := g.roster.View()
	all := g.renewableAmong(claims, view.Group)
	if len(all) == 0 || len(view.Groups) > 1 {
		return nil
	}
	ctx, exit, err := g.enter(ctx)
	if err != nil {
		return nil
	}
	defer exit()

	previous := make([]receipt, len(all))
	for i, r := range all {
		previous[i] = r.previous
	}
	a, err := g.renew(ctx, previous...)
	if err != nil || a.Outcome != wire.OK {
		return nil
	}
	return slices.DeleteFunc(all, func(r renewable) bool {
		return slices.Contains(a.Lost, r.previous.token) || !g.receipts.extend(r.lease, r.previous.token, a.sent)
	})
}

// renewableAmong returns as many of the claims with a receipt of a group as one request can renew.
func (g *Group) renewableAmong(claims []Claim, group wire.GroupID) []renewable {
	all := make([]renewable, 0, len(claims))
	for i, c := range claims {
		request := wire.Request{Lease: c.Lease, Holder: c.Holder, TTL: cmp.Or(c.TTL, g.client.timing.ttl)}
		if previous, isRenewal := g.receipts.find(request, group); isRenewal {
			all = append(all, renewable{position: i, lease: c.Lease, previous: previous})
		}
	}
	return all[:min(len(all), wire.MaxLeases)]
}
