package replication

import (
	"context"
	"time"
)

// This file gets writes to one other member quickly, without giving up the batches for all others
// (rule H4).

// HurryFirstCopy sends our writes to one member without a pause, and returns the number of the last
// one. Writes that are made meanwhile share the next message.
func (m *Maps) HurryFirstCopy() uint64 {
	last, isSent := m.out.hurryToKeeper()
	if !isSent {
		return m.Hurry()
	}
	return last
}

// AwaitPromptCopy reports whether another member confirms our writes up to last within some time.
// It does not wait if no member is active.
func (m *Maps) AwaitPromptCopy(ctx context.Context, last uint64, within time.Duration) bool {
	if !m.cluster.Members().HasActive() {
		return m.isConfirmed(last)
	}
	late := time.NewTimer(within)
	defer late.Stop()
	for {
		progress := m.out.progress.Next()
		if m.isConfirmed(last) {
			return true
		}
		select {
		case <-progress:
		case <-late.C:
			return false
		case <-ctx.Done():
			return false
		}
	}
}

// Flush sends the writes that no other member has, and reports whether one has them in the end. It
// waits while a member is active, or the node is still looking for its cluster.
func (m *Maps) Flush(ctx context.Context) bool {
	for {
		changed := m.cfg.Joining.Changed()
		progress := m.out.progressIfUnsent()
		if progress == nil {
			return true
		}
		m.Hurry()
		if m.IsComplete() && !m.cluster.Members().HasActive() {
			return false
		}
		select {
		case <-progress:
		case <-changed:
		case <-ctx.Done():
			return false
		}
	}
}

// hurryToKeeper sends the items to the member that was the first to confirm the latest safe ones,
// and returns the number of the last item. It reports false if there is no such member.
func (o *outbox) hurryToKeeper() (last uint64, isSent bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	c := o.keeper
	if c == nil || o.cursors[c.member.ID.Addr()] != c || !c.member.Active() || c.isSilent() || c.from > o.safe {
		return 0, false
	}
	o.wanted = o.last()
	o.feedKeeper(c)
	return o.wanted, true
}

// feedKeeper begins to send to a member if it is the keeper, nothing is on its way there, and
// somebody waits for a first copy. The mutex is held.
func (o *outbox) feedKeeper(c *cursor) {
	isAwaited := o.wanted > max(o.safe, c.taken)
	if c == o.keeper && c.sending == nil && isAwaited && c.member.Active() && !c.isSilent() {
		o.start(c, o.last())
	}
}
