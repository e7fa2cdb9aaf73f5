package leases

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/services"
	"github.com/selkie-go/selkie/internal/chans"
	"github.com/selkie-go/selkie/leader"
)

// This file keeps a lease with services away from an agent that is drained or unfit, where those
// services would have no endpoint.

const (
	// obstaclePoll is how often a waiting request checks whether an obstacle has arisen or ended.
	obstaclePoll = 200 * time.Millisecond
	// unwantedTime is how long an unfit machine leaves a free lease to the others.
	unwantedTime = 3 * time.Second
)

var errObstacle = errors.New("the request may no longer contend")

// obstacle returns why a request should leave its lease to others, or nil.
func (l *leaseRoutes) obstacle(c leaseClaim) error {
	if c.waits {
		return l.services.ObstacleToWaiting(c.services)
	}
	return l.services.Obstacle(c.services)
}

// whyStandBack returns what keeps a request from acquiring its lease, or nil. The present holder
// may still renew.
func (l *leaseRoutes) whyStandBack(ctx context.Context, c leaseClaim) error {
	obstacle := l.obstacle(c)
	if obstacle == nil || l.local.isHeldBy(c.lease, c.holder) {
		return nil
	}
	holder, _ := l.group.HolderOf(ctx, c.lease) // The agent may have restarted while this client held the lease.
	if holder.Name == leader.WithoutSecret(c.holder) {
		return nil
	}
	return obstacle
}

// acquireWhenAble waits for a lease, and does not contend for it while there is an obstacle.
func (l *leaseRoutes) acquireWhenAble(ctx context.Context, c leaseClaim) (leader.Grant, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go l.services.StandBy(ctx, c.services)
	for {
		if l.whyStandBack(ctx, c) != nil {
			grant, err := l.standBack(ctx, c)
			if err != nil || grant.Token != 0 {
				return grant, err
			}
		}
		grant, err := l.contend(ctx, c)
		if !errors.Is(err, errObstacle) {
			return grant, err
		}
	}
}

// standBack waits until there is no obstacle, and returns the obstacle if ctx ends first. It
// returns a grant if an unfit machine has taken a lease that nobody else wants: the checks may be
// wrong everywhere, and a service without a holder is certainly down.
func (l *leaseRoutes) standBack(ctx context.Context, c leaseClaim) (leader.Grant, error) {
	var freeSince time.Time
	for {
		obstacle := l.obstacle(c)
		switch {
		case obstacle == nil:
			return leader.Grant{}, nil
		case !errors.Is(obstacle, services.ErrUnfit) || !l.isFree(ctx, c.lease):
			freeSince = time.Time{}
		case freeSince.IsZero():
			freeSince = time.Now()
		case time.Since(freeSince) >= unwantedTime:
			grant, err := l.group.TryAcquireFor(ctx, c.lease, c.holder, c.ttl)
			if !errors.Is(err, leader.ErrHeld) && !errors.Is(err, leader.ErrUnavailable) {
				return grant, err
			}
			freeSince = time.Time{}
		}
		if chans.Sleep(ctx, obstaclePoll) != nil {
			return leader.Grant{}, obstacle
		}
	}
}

func (l *leaseRoutes) isFree(ctx context.Context, lease string) bool {
	holder, err := l.group.HolderOf(ctx, lease)
	return err == nil && holder.Token == 0
}

// contend waits for a lease. It fails with errObstacle if the request has to stand back meanwhile.
func (l *leaseRoutes) contend(ctx context.Context, c leaseClaim) (leader.Grant, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	if l.obstacle(c) == nil { // Otherwise this is the holder's renewal.
		go func() {
			for chans.Sleep(ctx, obstaclePoll) == nil {
				if l.obstacle(c) != nil {
					cancel(errObstacle)
				}
			}
		}()
	}
	return l.acquire(ctx, c)
}

// explainEviction adds the health check to the error of a holder that a failover has evicted.
func (l *leaseRoutes) explainEviction(c leaseClaim, err error) error {
	if failure := l.local.noteEviction(c.lease, c.holder); failure != "" {
		return fmt.Errorf("%w in a failover: %s", err, failure)
	}
	return err
}

// offerLease offers the lease of a drained or overdue holder to the standbys. If one is waiting, a
// graceful holder must stop by itself, which the result says, and any other is evicted. After an
// error, the next renewal tries again.
func (l *leaseRoutes) offerLease(ctx context.Context, lease string, grant leader.Grant, isGraceful bool) (isWanted bool) {
	ctx, cancel := within(ctx, grant.ValidFor/8)
	defer cancel()
	if !isGraceful {
		_ = l.group.Yield(ctx, lease, grant.Token)
		return false
	}
	isWanted, _ = l.group.OfferToYield(ctx, lease, grant.Token)
	return isWanted
}
