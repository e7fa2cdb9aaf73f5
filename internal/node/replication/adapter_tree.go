package replication

import (
	"context"

	"github.com/selkie-go/selkie/internal/node/replication/rpc"
	"github.com/selkie-go/selkie/internal/node/replication/tree"
	"github.com/selkie-go/selkie/swim"
)

func (c *Adapter) newRelay() *tree.Relay {
	return tree.New(tree.Config{
		View: func() *tree.View { return c.current().view() }, Call: c.callRelay, Take: c.cfg.Take,
		BatchSize:  func() int { return min(max(c.Window(), minBatch), 4*minBatch) },
		HasBacklog: c.client.Budget().HasBacklog, Go: c.Go, Period: c.period,
	})
}

// newView builds the relay trees for a member snapshot. If a member's tags are still missing, the
// snapshot expires early.
func (c *Adapter) newView(r *roster) *tree.View {
	isComplete := true
	view := tree.NewView(r.self, r.others, func(m swim.Member[swim.ID]) (string, bool) {
		zone, isKnown := c.cfg.ZoneOf(m)
		isComplete = isComplete && isKnown
		return zone, isKnown
	}, c.cfg.Shape)
	if !isComplete {
		c.expiry.Reset(min(c.period/5, rosterLife))
	}
	return view
}

// ChooseDirect implements [Cluster]. Over connections each direct call could cost a handshake, and
// a full link needs the help of the relays under any load.
func (c *Adapter) ChooseDirect(view *tree.View) bool {
	if view.Others() > c.cfg.Shape.MaxLight || c.client.OnlyTCP() || c.client.Budget().IsLinkFull() || !c.spreader.IsLight() {
		return false
	}
	c.spreader.NoteDirect()
	return true
}

// handle answers a call. A batch that another member sends directly counts towards the load that
// the relay measures.
func (c *Adapter) handle(from swim.ID, question []byte) ([]byte, error) {
	if hasItems(question) {
		c.spreader.NoteDirect()
	}
	return c.cfg.Handle(from, question)
}

// Tree implements [Cluster].
func (c *Adapter) Tree() *tree.View {
	if r := c.current(); r.active > c.cfg.Shape.MaxDirect {
		return r.view()
	}
	return nil
}

// Relay implements [Cluster]. The loop may call it.
func (c *Adapter) Relay() *tree.Relay { return c.spreader }

func (c *Adapter) callRelay(ctx context.Context, to swim.ID, question []byte, isInZone bool, stalled func()) ([]byte, error) {
	kind := forRelay
	if isInZone {
		kind = forRelayInZone
	}
	err := c.cfg.Features.Greet(ctx, to)
	if err != nil { // The call may still pass through a third member.
		stalled()
	}
	return c.Call(rpc.WhenStalled(rpc.AsBulk(ctx, false), stalled), to, append([]byte{kind}, question...), 0)
}
