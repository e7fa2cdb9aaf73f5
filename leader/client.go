package leader

import (
	"context"
	"encoding/json"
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
	topic   *selkie.Topic
	roster  *roster.Roster
	machine machine
	timing  timing
	explain func(*roster.View) string // says why a view has no leader
}

// An answer is the leader's reply, and the circumstances of the attempt that got it.
type answer struct {
	wire.Reply
	group wire.GroupID
	sent  instant
}

// ask repeats a request until a leader has decided it or ctx ends. One attempt is on its way at a time. If the request
// names a group, only the leader of that group is asked.
func (c *client) ask(ctx context.Context, r wire.Request) (answer, error) {
	reason, pause := "nothing was sent", firstPause
	for ctx.Err() == nil {
		view := c.roster.View()
		if !view.HasLeader() || r.Group != 0 && r.Group != view.Group {
			_ = await(ctx, view.Changed)
			reason = c.explain(view)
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
	return answer{}, fmt.Errorf("%w: %w", unavailable(reason), context.Cause(ctx))
}

// attempt asks the leader of a view. It gives up as soon as another member leads.
func (c *client) attempt(ctx context.Context, view *roster.View, r wire.Request) (answer, error) {
	patience, leader := c.timing.patience(), view.Leader.Member.ID
	if r.Op == wire.OpAwait {
		patience += wire.AwaitLimit
	}
	r.Group = view.Group
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	go func() {
		defer cancel()
		for ctx.Err() == nil && (view.Leader.Member.ID == leader || !view.HasLeader()) {
			_ = await(ctx, view.Changed)
			view = c.roster.View()
		}
	}()
	sent := c.machine.instant()
	reply, err := request(ctx, c.topic, leader, r)
	return answer{Reply: reply, group: r.Group, sent: sent}, err
}

// request asks one member once.
func request(ctx context.Context, topic *selkie.Topic, to selkie.ID, r wire.Request) (reply wire.Reply, err error) {
	payload, err := topic.Request(ctx, to, wire.Encode(r))
	if err != nil {
		return reply, err
	}
	err = json.Unmarshal(payload, &reply)
	return reply, err
}
