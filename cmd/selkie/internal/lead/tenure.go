package lead

import (
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"

	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
)

// A Lease makes the requests for one lease and one holder. Its methods are never called concurrently.
type Lease interface {
	// Name returns the name of the lease.
	Name() string
	// Acquire acquires or renews the lease, and waits up to a given time until it is free. An error that is worth
	// another try is a [*Refusal].
	Acquire(ctx context.Context, wait time.Duration) (client.Grant, error)
	// Release releases the lease.
	Release(ctx context.Context) error
}

// A Refusal is the reason why a lease cannot be had at the moment.
type Refusal struct {
	Held   bool // another holder has the lease; otherwise it is unknown who has it
	Reason string
}

func (r *Refusal) Error() string { return r.Reason }

const (
	// longWait is how long one request waits for the lease.
	longWait = time.Minute
	// retryPause is the least time between two waiting requests.
	retryPause = 500 * time.Millisecond
	// releaseTime limits the wait for a release. It covers an election, after which the lease soon expires anyway.
	releaseTime = 2 * time.Second
)

var errLost = errors.New("lost the lease")

// A tenure is one holder's time with a lease, from the wait until the release.
type tenure struct {
	lease Lease
	say   func(format string, args ...any)
	grant grant
	sent  time.Time // of the latest request
}

// request acquires or renews the lease without waiting for it.
func (t *tenure) request(ctx context.Context) (grant, error) {
	sent := time.Now()
	g, err := t.lease.Acquire(ctx, 0)
	return grant{Token: g.Token, Deadline: deadlineAt(sent.Add(g.ValidFor)), Step: g.ValidFor / 8}, err
}

// acquire waits until the lease is held with enough time left to start the command.
func (t *tenure) acquire(ctx context.Context) error {
	var said string
	err := t.try(ctx)
	for err != nil {
		refusal, ok := errors.AsType[*Refusal](err)
		switch {
		case ctx.Err() != nil:
			_ = t.release() // the grant may have been on its way
			return context.Cause(ctx)
		case !ok:
			return err
		case refusal.Reason != said:
			said = refusal.Reason
			t.say("selkie: waiting for the lease %s: %s", t.lease.Name(), said)
		}
		err = t.wait(ctx)
	}
	if said != "" {
		t.say("selkie: got the lease %s with token %d", t.lease.Name(), t.grant.Token)
	}
	return nil
}

// try makes one attempt to get a grant.
func (t *tenure) try(ctx context.Context) (err error) {
	t.sent = time.Now()
	t.grant, err = t.request(ctx)
	if err == nil && t.grant.left() < 4*t.grant.Step {
		return &Refusal{Reason: "the grant took too long to arrive"}
	}
	return err
}

// wait makes one waiting request. Its grant counts from before the wait, so a renewal follows at once.
func (t *tenure) wait(ctx context.Context) error {
	pause := time.After(retryPause)
	_, err := t.lease.Acquire(ctx, longWait)
	if err == nil {
		err = t.try(ctx)
	}
	if _, refused := errors.AsType[*Refusal](err); refused {
		select {
		case <-pause:
		case <-ctx.Done():
		}
	}
	return err
}

// A watcher is the client's view of the watchdog.
type watcher interface {
	// send passes on an order. The first one has a grant, and starts the command.
	send(order)
	// ended yields one outcome, when the command's processes are gone.
	ended() <-chan outcome
}

// hold runs the command, renews the lease until the command has ended, and releases it.
func (t *tenure) hold(dog watcher, signals <-chan os.Signal) (outcome, error) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	r := renewer{tenure: t, dog: dog}
	dog.send(order{Grant: new(t.grant)})
	for {
		select {
		case s := <-signals:
			dog.send(order{Signal: s.(syscall.Signal)})
		case answer := <-r.pending:
			r.accept(answer)
		case <-r.wake():
		case end := <-dog.ended():
			r.stop(cancel)
			return end, t.finish(end, r.loss(end))
		}
		r.advance(ctx)
	}
}

// finish releases the lease, and returns the error for the way in which the command has ended.
func (t *tenure) finish(end outcome, loss error) error {
	if end.Survivors == "" {
		if err := t.release(); err != nil && loss == nil {
			t.say("selkie: warning: the lease %s was not released, and will expire: %v", t.lease.Name(), err)
		}
	} else {
		t.say("selkie: warning: processes of the command may still run: %s", end.Survivors)
	}
	switch {
	case loss != nil:
		return exit.Errorf(exit.LeaseLost, "%w %s and stopped the command: %w", errLost, t.lease.Name(), loss)
	case end.Failure != "":
		return exit.Errorf(end.Status, "%s", end.Failure)
	case end.Status != exit.Done:
		return exit.Errorf(end.Status, "%w", exit.ErrSaid)
	}
	return nil
}

func (t *tenure) release() error {
	ctx, cancel := context.WithTimeoutCause(context.Background(), releaseTime, fmt.Errorf("no answer within %v", releaseTime))
	defer cancel()
	return t.lease.Release(ctx)
}
