package selkie

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/selkie-go/selkie/internal/node/identity"
	"github.com/selkie-go/selkie/internal/node/replication"
	"github.com/selkie-go/selkie/internal/status"
	"github.com/selkie-go/selkie/swim"
)

// Leave hands pending writes, broadcasts and answers over to other members, and then announces the
// node's departure. The others get [EventLeft], not [EventDown]. Once Leave is called, writes,
// broadcasts and new incoming messages are refused. After it returns, the node stays out of the
// cluster until it is closed or joins again.
//
// If Leave returns nil, every active member has our broadcasts, and at least one remaining member,
// if any, has the maps. If that is not confirmed in time, the node leaves all the same, and the
// error wraps [ErrUnconfirmed]. Each of the two steps takes at most [swim.Config.LeaveTimeout]. If
// the context ends first, the announcement goes on, and that is an error if Leave had less than one
// LeaveTimeout in all. So the node leaves even if the context has ended before the call. Values of
// a map in [Config.Merge] are confirmed only by a member that also has that map's merge function.
// Leaving again does nothing, and reports the same handover.
//
// Before all that, Leave lets packages such as keyed hand over, see [Component.BeforeLeave].
func (n *Node) Leave(ctx context.Context) error {
	if n.isClosed() || !n.Self().State.Active() {
		return n.leave(ctx)
	}
	if err := n.components.handOver(ctx); err != nil {
		return errors.Join(err, n.leave(ctx))
	}
	return n.leave(ctx)
}

func (n *Node) leave(ctx context.Context) error {
	var d *identity.Departure
	var isFirst bool
	var most time.Duration
	began := time.Now()
	err := n.loop.Do(func() {
		d, isFirst = n.self.BeginLeave()
		most = n.core.Config().LeaveTimeout
	})
	if err != nil {
		return err
	}
	if isFirst {
		d.Finish(n.handOver(ctx, most))
	} else {
		select {
		case <-d.Done():
		case <-ctx.Done():
			return fmt.Errorf("selkie: leaving goes on: %w", context.Cause(ctx))
		}
	}
	err = n.announceLeave(ctx, d, began.Add(most))
	if d.Err() != nil {
		return errors.Join(d.Err(), err)
	}
	return err
}

// announceLeave returns when other members have heard that we leave, unless we have come back
// meanwhile. If the context ends after the time limit, it returns nil, because the leave has had
// its full time.
func (n *Node) announceLeave(ctx context.Context, d *identity.Departure, limit time.Time) error {
	done := make(chan struct{})
	err := n.loop.DoErr(func() error {
		if !n.self.IsPending(d) {
			close(done)
			return nil
		}
		if box := n.datagrams.Box(); box != nil {
			box.Forget() // do not repeat packets in which we are alive
		}
		err := n.core.Leave(n.out)
		if err != nil && !errors.Is(err, swim.ErrLeft) {
			return fmt.Errorf("selkie: %w", err)
		}
		n.self.NotifyLeft(done)
		return nil
	})
	if err != nil {
		return err
	}
	n.liveness.AwaitGoodbyes(ctx)
	select {
	case <-done:
		n.loop.DoIfOpen(func() {}) // An empty call waits until the loop has published our new state.
		return nil
	case <-ctx.Done():
		if time.Now().After(limit) {
			return nil
		}
		return fmt.Errorf("selkie: leaving goes on: %w", context.Cause(ctx))
	case <-n.loop.Stopped():
		return ErrClosed
	}
}

// handOver waits until other members have our pending writes, broadcasts and answers, but no longer
// than most. It reserves a quarter of the context's remaining time for announcing the departure.
func (n *Node) handOver(ctx context.Context, most time.Duration) error {
	if n.wire.Foreign() {
		return nil
	}
	if deadline, ok := ctx.Deadline(); ok {
		most = min(most, time.Until(deadline)/4*3)
	}
	ctx, cancel := context.WithTimeout(ctx, most)
	defer cancel()
	ctx, stop := n.loop.UntilClosed(ctx)
	defer stop()
	notReady := n.Ready()
	if err := n.awaitRecipients(ctx); err != nil {
		return errors.Join(ErrUnconfirmed, n.whyNotReady(notReady), err)
	}
	n.findHeir(ctx)
	var mapsErr, broadcastsErr error
	var all sync.WaitGroup
	all.Go(func() { mapsErr = n.replicated.HandOver(ctx) })
	all.Go(func() { broadcastsErr = n.broadcasts.HandOver(ctx) })
	all.Wait()
	deliveriesErr := n.deliveries.HandOver(ctx) // Answers go last, because handlers keep producing them.
	if broadcastsErr == nil {
		broadcastsErr = n.broadcasts.HandOver(ctx) // Members that have come back meanwhile need the broadcasts too.
	}
	if err := errors.Join(mapsErr, broadcastsErr, deliveriesErr); err != nil {
		return fmt.Errorf("%w: %w", ErrUnconfirmed, err)
	}
	return nil
}

// awaitRecipients waits while a node that is joining cannot tell to whom it has to hand its data
// over. It has nobody to wait for once its seeds have had their time in vain.
func (n *Node) awaitRecipients(ctx context.Context) error {
	searching, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		hasFoundNobody := func(s status.Status) bool { return s.Members.Reason == status.FoundNobody }
		if n.joining.Await(searching, hasFoundNobody) == nil {
			cancel(errFoundNobody)
		}
	}()
	err := replication.AwaitJoinedOrSent(searching, n.replicated, n.broadcasts)
	if errors.Is(err, errFoundNobody) {
		return nil
	}
	return err
}

var errFoundNobody = errors.New("no seed has answered")

// findHeir calls the seeds once more if this node has the last copy of the maps, and waits a round
// trip for an answer. A seed that has just restarted without seeds of its own does not call us.
func (n *Node) findHeir(ctx context.Context) {
	if n.replicated.Status().Matches(0) {
		return
	}
	patience := n.loop.Ask(func() time.Duration {
		if n.core.NumActive() == 0 && n.discovery.CallSeeds() {
			return n.core.Config().RoundTrip
		}
		return 0
	})
	if patience == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	_ = n.loop.Await(ctx, func() bool { return n.core.NumActive() > 0 }) // Without an answer, there is no heir.
}
