package leader

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/leader/internal/roster"
	"github.com/selkie-go/selkie/leader/internal/wire"
)

// A Grant is the result of [Group.Acquire] and [Group.TryAcquire].
type Grant struct {
	// Token is the fencing token, as [Lease.Token] describes. If a renewal returns another one, the lease was lost in
	// between.
	Token uint64
	// ValidFor is how long the holder may trust the lease, counted from before it asked. It is 0.8 TTL.
	ValidFor time.Duration
}

// TryAcquire grants a lease to a holder in another process, or renews it if that holder has it. It is meant for servers
// that offer leases to their clients, as the agent does. A program that does the work itself calls [Group.Lead].
//
// The holder keeps its own deadline, and renews the lease every eighth of [Grant.ValidFor], through any member. The
// Group neither renews nor releases it, so it survives a restart of this member. The name of a holder is 1 to 128 bytes
// of printable text. It must be unique, and a holder that has called [Group.Release] needs a new one, because a delayed
// release would end its next lease.
//
// The error is [ErrHeld] if the lease has another holder. It wraps [ErrUnavailable] if the group is new or has met
// another, or if ctx ends before a majority has decided; the lease may then have been granted. The other errors are those of Lead.
func (g *Group) TryAcquire(ctx context.Context, name, holder string) (Grant, error) {
	return g.grant(ctx, name, holder, func(ctx context.Context, r wire.Request) (answer, error) {
		if view := g.roster.View(); len(view.Groups) > 1 { // waiting would not help, and would hide the reason
			return answer{}, unavailable(g.diagnosis.whyLeaderless(view))
		}
		return g.client.tryAcquire(ctx, r)
	})
}

// Acquire is like [Group.TryAcquire], but waits until the lease is granted or ctx ends. The wait counts against
// [Grant.ValidFor], so renew the lease before using it. If ctx ends, the error wraps [ErrHeld] only if the group has
// reported another holder within the last six seconds, and otherwise [ErrUnavailable].
func (g *Group) Acquire(ctx context.Context, name, holder string) (Grant, error) {
	return g.grant(ctx, name, holder, g.client.acquire)
}

func (g *Group) grant(ctx context.Context, name, holder string, acquire func(context.Context, wire.Request) (answer, error)) (Grant, error) {
	r, ctx, exit, err := g.begin(ctx, wire.OpAcquire, name, holder)
	if err != nil {
		return Grant{}, err
	}
	defer exit()
	a, err := acquire(ctx, r)
	if err != nil {
		return Grant{}, err
	}
	return Grant{Token: a.Token, ValidFor: g.client.timing.validity()}, nil
}

// Release ends a lease of [Group.TryAcquire] or [Group.Acquire], so that the next holder need not wait for it to expire.
// The holder must have stopped its work. Release also returns nil if the holder does not have the lease.
func (g *Group) Release(ctx context.Context, name, holder string) error {
	r, ctx, exit, err := g.begin(ctx, wire.OpRelease, name, holder)
	if err != nil {
		return err
	}
	defer exit()
	_, err = g.client.ask(ctx, r)
	return err
}

// begin checks a request about a lease, and enters the call that makes it.
func (g *Group) begin(ctx context.Context, op wire.Op, name, holder string) (r wire.Request, call context.Context, exit func(), err error) {
	r = wire.Request{Op: op, Lease: name, Holder: holder, Member: roster.NameOf(g.node.Self()), TTL: g.client.timing.ttl}
	if err := r.Check(); err != nil {
		return r, nil, nil, invalid(err)
	}
	call, exit, err = g.enter(ctx)
	return r, call, exit, err
}

// tryAcquire returns an error unless the leader's first decision is a grant.
func (c *client) tryAcquire(ctx context.Context, r wire.Request) (answer, error) {
	a, err := c.ask(ctx, r)
	switch {
	case err != nil || a.Outcome == wire.OK:
		return a, err
	case a.Outcome == wire.Held:
		return a, ErrHeld
	case a.Outcome == wire.Full:
		return a, fmt.Errorf("leader: the group has %d leases already: %w", wire.MaxLeases, selkie.ErrFull)
	}
	return a, unavailable(a.Reason)
}

// refusalLifetime is how long a refusal explains a wait. By then the answer to the next request is overdue.
const refusalLifetime = wire.WatchInterval + time.Second

// acquire waits for a grant. It asks again when the leader says that the lease is free, or there is a new leader.
func (c *client) acquire(ctx context.Context, r wire.Request) (answer, error) {
	free, stop := c.notices.listen(r.Lease)
	defer stop()
	r.Watch = true
	var refusal error
	var outdated time.Time
	for {
		a, err := c.tryAcquire(ctx, r)
		if a.Outcome != wire.Held && a.Outcome != wire.Paused {
			if time.Now().Before(outdated) && errors.Is(err, ErrUnavailable) && c.explain(c.roster.View()) == "" { // only ctx has ended
				err = fmt.Errorf("%w: %w", refusal, context.Cause(ctx))
			}
			return a, err
		}
		refusal, outdated = err, time.Now().Add(refusalLifetime)
		term, cancel := c.duringTerm(ctx, a.leader, wire.WatchInterval)
		select {
		case <-free:
		case <-term.Done():
		}
		cancel()
	}
}
