package selkie

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/selkie-go/selkie/internal/node/delivery"
)

// ErrUnconfirmed means that other members have not confirmed some data of this node. It may still
// arrive while the node runs. [Node.Sync] and [Node.Leave] wrap it.
var ErrUnconfirmed = delivery.ErrUnconfirmed

// Sync waits until all writes that this node has made to its maps are on its disk, if it has a
// [Config.DataDir], and at another member, if there is an active one. After nil they survive a crash of
// this node, and with a disk that of all members. A node that is not [Node.Ready] does not count as alone.
//
// If the disk fails, the error has the reason. If the context ends before a member has confirmed the
// writes, it wraps [ErrUnconfirmed]. The writes are not undone.
func (n *Node) Sync(ctx context.Context) error {
	ctx, cancel := n.loop.UntilClosed(ctx)
	defer cancel()
	last := n.maps.replicated.Hurry()
	if err := n.storage.SyncMaps(ctx); err != nil {
		return err
	}
	for {
		notReady := n.Ready() // before, or the first member could come between the two
		isConfirmed, err := n.maps.replicated.Sync(ctx, last)
		switch {
		case n.loop.Context().Err() != nil:
			return ErrClosed
		case err != nil:
			return fmt.Errorf("%w: %w", ErrUnconfirmed, err)
		case isConfirmed || notReady == nil && n.Ready() == nil:
			return nil
		case !n.Self().State.Active():
			return errors.Join(ErrUnconfirmed, notReady)
		}
		if err := pause(ctx); err != nil {
			return errors.Join(ErrUnconfirmed, notReady, err)
		}
	}
}

// pause waits a moment for a node to become ready.
func pause(ctx context.Context) error {
	select {
	case <-time.After(10 * time.Millisecond):
	case <-ctx.Done():
	}
	return context.Cause(ctx)
}

// handOver waits until the other members have what we have accepted, for at most some time. It leaves a
// quarter of the context's time for the goodbye.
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
	for !n.maps.replicated.IsComplete() && (n.maps.replicated.HasUnsent() || n.broadcasts.HasUnsent()) { // we are still joining
		if notReady := n.Ready(); pause(ctx) != nil {
			return errors.Join(ErrUnconfirmed, notReady, context.Cause(ctx))
		}
	}
	parts := []func(context.Context) error{n.maps.replicated.HandOver, n.broadcasts.HandOver}
	failed := make([]error, len(parts))
	var all sync.WaitGroup
	for i, part := range parts {
		all.Go(func() { failed[i] = part(ctx) })
	}
	all.Wait()
	failed = append(failed, n.deliveries.HandOver(ctx)) // last, because handlers go on answering
	if err := errors.Join(failed...); err != nil {
		return fmt.Errorf("%w: %w", ErrUnconfirmed, err)
	}
	return nil
}
