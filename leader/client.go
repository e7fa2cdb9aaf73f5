package leader

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/leader/internal/roster"
	"github.com/selkie-go/selkie/leader/internal/wire"
)

// The pause between two attempts at the same leader doubles from firstPause to lastPause.
const (
	firstPause = 25 * time.Millisecond
	lastPause  = 800 * time.Millisecond
)

// A client sends requests to Raft's leader, whoever that is at the time.
type client struct {
	router  *router
	roster  *roster.Roster
	notices notices
	batcher batcher
	silent  roster.Peer // the leader that has not answered the latest batch; only the batcher's goroutine uses it
	machine machine
	timing  timing
	explain func(*roster.View) string // says why no leader can answer, or returns the empty string
}

// newClient returns a client that sends nothing after ctx has ended.
func newClient(ctx context.Context, router *router, r *roster.Roster, m machine, t timing, explain func(*roster.View) string) *client {
	c := &client{router: router, roster: r, machine: m, timing: t, explain: explain}
	c.batcher.send = func(leader roster.Peer, requests []wire.Request) ([]wire.Reply, error) {
		ctx, cancel := c.duringTerm(ctx, leader, t.patience())
		defer cancel()
		return c.exchange(ctx, leader, requests)
	}
	return c
}

// exchange sends a batch. If the leader has not answered the previous one, it must first answer a harmless request.
// Otherwise a contender that can send but not receive would keep renewing a lease that it does not know about.
func (c *client) exchange(ctx context.Context, leader roster.Peer, requests []wire.Request) ([]wire.Reply, error) {
	if isSameTerm(leader, c.silent) {
		if _, err := c.router.exchange(ctx, leader, wire.Request{Op: wire.OpDescribe}); err != nil {
			return nil, err
		}
	}
	replies, err := c.router.exchange(ctx, leader, requests...)
	c.silent = roster.Peer{}
	if err != nil {
		c.silent = leader
	}
	return replies, err
}

// An answer is the leader's reply, and the circumstances of the attempt that got it.
type answer struct {
	wire.Reply
	leader roster.Peer
	sent   instant
}

// ask repeats a request until a leader has decided it or ctx ends. One attempt is on its way at a time. If the request
// names a group, only the leader of that group is asked.
func (c *client) ask(ctx context.Context, r wire.Request) (answer, error) {
	reason, pause := "nothing was sent", firstPause
	for ctx.Err() == nil {
		view := c.roster.View()
		if !view.HasLeader() || r.Group != 0 && r.Group != view.Group {
			_ = await(ctx, view.Changed)
			continue
		}
		a, err := c.attempt(ctx, view, r)
		switch {
		case err != nil:
			reason = fmt.Sprintf("Raft's leader, %s, does not answer", view.Leader.Name())
		case a.Outcome == wire.Retry:
			reason = a.Reason
		case a.Outcome == wire.Refused:
			return answer{}, invalid(errors.New(a.Reason))
		default:
			return a, nil
		}
		sleep(ctx, pause, view.Changed)
		pause = min(2*pause, lastPause)
	}
	if errors.Is(context.Cause(ctx), selkie.ErrClosed) {
		return answer{}, context.Cause(ctx)
	}
	reason = cmp.Or(c.explain(c.roster.View()), reason)
	return answer{}, fmt.Errorf("%w: %w", unavailable(reason), context.Cause(ctx))
}

// attempt asks the leader of a view. It gives up as soon as there is a new leader. The renewal of Lead must not wait for
// a batch, and a status may be too large for one.
func (c *client) attempt(ctx context.Context, view *roster.View, r wire.Request) (a answer, err error) {
	r.Group = view.Group
	a = answer{leader: view.Leader, sent: c.machine.instant()}
	if r.Op == wire.OpAcquire || r.Op == wire.OpRelease {
		a.Reply, err = c.batcher.do(ctx, view.Leader, r)
		return a, err
	}
	ctx, cancel := c.duringTerm(ctx, view.Leader, c.timing.patience())
	defer cancel()
	replies, err := c.router.exchange(ctx, view.Leader, r)
	if err == nil {
		a.Reply = replies[0]
	}
	return a, err
}

// duringTerm returns a context that ends after some time, or when a leader has a successor.
func (c *client) duringTerm(ctx context.Context, leader roster.Peer, most time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(ctx, most)
	go func() {
		defer cancel()
		for ctx.Err() == nil {
			view := c.roster.View()
			if view.HasLeader() && !isSameTerm(view.Leader, leader) {
				return
			}
			_ = await(ctx, view.Changed)
		}
	}()
	return ctx, cancel
}
