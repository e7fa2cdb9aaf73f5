package agent

import (
	"context"
	"errors"
	"time"

	"github.com/selkie-go/selkie/internal/chans"
	"github.com/selkie-go/selkie/leader"
)

// This file keeps a lease with services away from a drained agent, where those services would have
// no endpoint.

// drainPoll is how often a waiting lease request checks whether a drain has begun or ended.
const drainPoll = 200 * time.Millisecond

// isDrained reports whether a lease request names services, and either the agent or one of those
// services is drained.
func (l *leaseRoutes) isDrained(c leaseClaim) bool {
	return len(c.services) > 0 && (l.drainer.isDrained() || l.announcer.hasDrain(c.services))
}

// mustStandBack reports whether a drain keeps a request from acquiring its lease. The present
// holder may still renew.
func (l *leaseRoutes) mustStandBack(ctx context.Context, c leaseClaim) bool {
	if !l.isDrained(c) || l.local.isHeldBy(c.lease, c.holder) {
		return false
	}
	holder, err := l.group.HolderOf(ctx, c.lease) // The agent may have restarted while this client held the lease.
	return !errors.Is(err, errors.ErrUnsupported) && holder.Name != leader.WithoutSecret(c.holder)
}

// acquireUnlessDrained waits for a lease, and does not contend for it during a drain.
func (l *leaseRoutes) acquireUnlessDrained(ctx context.Context, c leaseClaim) (leader.Grant, error) {
	for {
		if l.mustStandBack(ctx, c) && !l.awaitDrained(ctx, c, false) {
			return leader.Grant{}, errDrained
		}
		contending, cancel := context.WithCancelCause(ctx)
		if !l.isDrained(c) {
			go func() {
				if l.awaitDrained(contending, c, true) {
					cancel(errDrained)
				}
			}()
		}
		grant, err := l.group.AcquireFor(contending, c.lease, c.holder, c.ttl)
		cancel(nil)
		if !errors.Is(err, errDrained) {
			return grant, err
		}
	}
}

// awaitDrained waits until isDrained(c) equals want. It returns false if ctx ends first.
func (l *leaseRoutes) awaitDrained(ctx context.Context, c leaseClaim, want bool) bool {
	for l.isDrained(c) != want {
		if chans.Sleep(ctx, drainPoll) != nil {
			return false
		}
	}
	return true
}

// giveWay offers the lease of a drained holder to the standbys. If one is waiting, a graceful
// holder must stop by itself, and any other is evicted. After an error, the next renewal tries
// again.
func (l *leaseRoutes) giveWay(ctx context.Context, c leaseClaim, grant leader.Grant, isGraceful bool) (mustStop bool) {
	isDrained := l.isDrained(c)
	wasDrained := l.local.noteDrain(c.lease, isDrained)
	if !isDrained {
		return false
	}
	ctx, cancel := within(ctx, grant.ValidFor/8)
	defer cancel()
	if !isGraceful {
		_ = l.group.Yield(ctx, c.lease, grant.Token)
		return false
	}
	isWanted, _ := l.group.OfferToYield(ctx, c.lease, grant.Token)
	return isWanted && wasDrained // Otherwise the standby has reacted to an earlier drain, and may be gone.
}
