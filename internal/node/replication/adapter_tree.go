package replication

import (
	"context"

	"github.com/selkie-go/selkie/internal/node/feature"
	"github.com/selkie-go/selkie/internal/node/replication/rpc"
	"github.com/selkie-go/selkie/internal/node/replication/tree"
	"github.com/selkie-go/selkie/swim"
)

// This file connects the relay of a node to the adapter.

func (c *Adapter) newRelay(take func(self swim.ID, parcel []byte) bool) *tree.Relay {
	return tree.New(tree.Config{
		View: func() *tree.View { return c.current().view() }, Call: c.callRelay, Take: take, IsOlder: c.CannotRelay,
		BatchSize:  func() int { return min(max(c.Window(), minBatch), 4*minBatch) },
		HasBacklog: c.requests.Budget().HasBacklog, Go: c.Go, Period: c.period,
	})
}

// Tree implements [Cluster].
func (c *Adapter) Tree() *tree.View {
	if r := c.current(); r.active > c.shape.MaxDirect && c.features.Ours().Has(feature.Relays) {
		return r.view()
	}
	return nil
}

// Relay implements [Cluster]. The loop may call it.
func (c *Adapter) Relay() *tree.Relay { return c.spreader }

// CannotRelay implements [Cluster].
func (c *Adapter) CannotRelay(id swim.ID) bool { return c.features.Lacks(id, feature.Relays) }

func (c *Adapter) callRelay(ctx context.Context, to swim.ID, question []byte, stalled func()) ([]byte, error) {
	// If the member does not say what it can do, a third one may still reach it. An older one refuses the call.
	if theirs, err := c.features.Of(ctx, to); err != nil {
		stalled()
	} else if !theirs.Has(feature.Relays) {
		return nil, rpc.ErrOlder
	}
	return c.Call(rpc.WhenStalled(rpc.AsBulk(ctx, false), stalled), to, append([]byte{forRelay}, question...), 0)
}
