package lead

import (
	"context"
	"errors"
	"time"

	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/internal/chans"
)

const (
	// longWait is how long one request waits for the lease.
	longWait = time.Minute
	// retryPause is the least time between two waiting requests.
	retryPause = 500 * time.Millisecond
	// lastWordTime is how long a contender that gives up waits for its release.
	lastWordTime = 500 * time.Millisecond
	// tryTime is how long the agent looks for a majority if a request does not wait.
	tryTime = 3 * time.Second
	// lateGrants is how many grants in a row may arrive too late before an attempt fails.
	lateGrants = 3
)

// acquire waits until the lease is held with enough time left to start the command, or until the
// options say to give up.
func (t *tenure) acquire(ctx context.Context) error {
	var said string
	var err error
	began, limit := time.Now(), t.options.Timeout
	if limit > 0 && limit < tryTime {
		err = t.wait(ctx, limit)
	} else {
		err = t.try(ctx)
	}
	for err != nil {
		refusal, isRefusal := errors.AsType[*Refusal](err)
		left := limit - time.Since(began)
		switch {
		case ctx.Err() != nil:
			_ = t.release() // the grant may have been on its way
			return context.Cause(ctx)
		case !isRefusal:
			return err
		case t.options.Try && refusal.Held:
			return t.giveUp(refusal)
		case t.options.Try || limit > 0 && left <= 0:
			_ = t.releaseWithin(lastWordTime) // A grant may have been on its way.
			return t.giveUp(refusal)
		case refusal.Reason != said && !(refusal.Held && t.options.Quiet):
			said = refusal.Reason
			t.say("selkie: waiting for the lease %s: %s", t.lease.Name(), said)
		}
		switch {
		case limit == 0:
			err = t.wait(ctx, longWait)
		case left > longWait:
			err = t.wait(ctx, min(left/2, longWait)) // The last request must have time for an answer.
		default:
			err = t.wait(ctx, left)
		}
	}
	if said != "" {
		t.say("selkie: got the lease %s with token %d", t.lease.Name(), t.grant.Token)
	}
	return nil
}

// giveUp returns the error for a lease that could not be had in time.
func (t *tenure) giveUp(last *Refusal) error {
	switch {
	case last.Held && t.options.Quiet:
		return exit.Errorf(exit.LeaseHeld, "%w", exit.ErrSaid)
	case last.Held:
		return exit.Errorf(exit.LeaseHeld, "did not get the lease %s: %w", t.lease.Name(), last)
	}
	return exit.Errorf(exit.LeaseUnknown, "did not get the lease %s, and cannot tell who holds it: %w", t.lease.Name(), last)
}

// try makes one attempt to get a grant. A grant that arrives late is renewed and not given back,
// because the other contenders have been told that this one has the lease.
func (t *tenure) try(ctx context.Context) (err error) {
	for range lateGrants {
		t.sent = time.Now()
		t.grant, err = t.request(ctx)
		if err != nil || t.grant.left() >= 4*t.grant.Step {
			return err
		}
	}
	return &Refusal{Reason: "the grant took too long to arrive"}
}

// wait makes one waiting request. Its grant counts from before the wait, so a renewal follows at
// once. If the agent lets no further request wait, an attempt without waiting still finds a lease
// that is free.
func (t *tenure) wait(ctx context.Context, most time.Duration) error {
	pause := time.After(min(retryPause, most))
	_, err := t.lease.Acquire(ctx, most)
	if refusal, isRefusal := errors.AsType[*Refusal](err); err == nil || isRefusal && refusal.Busy {
		err = t.try(ctx)
	}
	if _, isRefusal := errors.AsType[*Refusal](err); isRefusal {
		_ = chans.Await(ctx, pause) // The refusal is the result in either case.
	}
	return err
}
