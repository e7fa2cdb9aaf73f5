package replication

import (
	"context"
	"slices"

	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/metadata"
	"github.com/selkie-go/selkie/internal/replica"
	"github.com/selkie-go/selkie/swim"
)

// Gossip implements [Cluster]. Map entries take at most half of the queue, because lost entries are
// repaired later and lost broadcasts are not.
func (c *Adapter) Gossip(items [][]byte) (count int) {
	c.loop.DoIfOpen(func() {
		core := c.loop.Core()
		most := core.Config().MaxBroadcasts
		for ; count < len(items); count++ {
			item := items[count]
			if len(item) == 0 || len(item) > core.MaxPayload() || (replica.IsItem(item) && core.Stats().Broadcasts > most/2) {
				continue
			}
			if _, err := core.AddBroadcast(item, c.loop.Outbox()); err != nil {
				return
			}
		}
	})
	return count
}

// SendItem implements [Cluster].
func (c *Adapter) SendItem(to swim.ID, item []byte) {
	c.loop.DoIfOpen(func() { c.loop.LogDropped(c.loop.Core().SendState(to, item, c.loop.Outbox())) })
}

// Exchange implements [Cluster].
func (c *Adapter) Exchange(ctx context.Context, to swim.ID, items ...[]byte) error {
	return metadata.AskForItems(ctx, c.client.Streams(), c.current().self.ID, to, items, c.cfg.Metadata.TakeItems)
}

// Ask implements [Cluster].
func (c *Adapter) Ask(ctx context.Context, to swim.ID, items ...[]byte) (answers [][]byte, err error) {
	size := 0
	err = metadata.AskForItems(ctx, c.client.Streams(), c.current().self.ID, to, items, func(part []byte) error {
		size += len(part)
		if size > replica.MaxBytes {
			return link.ErrMessage
		}
		answers = slices.AppendSeq(answers, replica.Items(slices.Clone(part)))
		return nil
	})
	return answers, err
}
