package presence

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/selkie-go/selkie"
)

const readyInterval = 20 * time.Millisecond

var errNotCopied = errors.New("they have not arrived yet")

// Ready returns nil if the node is ready and knows its cluster, and the table has the entries of
// all members that the node considers active. Otherwise the error says what is missing. The entries
// that have arrived can be read meanwhile. Members that have not opened the table, such as agents,
// count as having no entries.
//
// [selkie.Node.KnowsCluster] says when a node knows its cluster. In a partition, Ready returns nil
// again when the other side has been declared down.
//
// Ready fails briefly whenever a member joins or a change has to be fetched, so do not use it as a
// health check.
func (t *Table) Ready() error {
	err := cmp.Or(t.node.Ready(), t.node.KnowsCluster())
	if err != nil {
		return err
	}
	t.mu.RLock()
	defer t.mu.RUnlock()
	var first error
	missing := 0
	for member := range t.node.Members() {
		cause := t.whyMissing(member)
		if cause == nil {
			continue
		}
		missing++
		if first == nil {
			first = fmt.Errorf("%v: %w", member.Addr(), cause)
		}
	}
	switch missing {
	case 0:
		return nil
	case 1:
		return fmt.Errorf("presence: the table lacks the entries of %w", first)
	}
	return fmt.Errorf("presence: the table lacks the entries of %d members, among them %w", missing, first)
}

// whyMissing returns nil unless the table may lack entries of an active member. The mutex is held.
func (t *Table) whyMissing(member selkie.Member) error {
	r := t.replicas[member.Addr()]
	switch {
	case member.Self || !member.State.Active():
		return nil
	case r == nil || r.member.ID != member.ID:
		return errNotCopied // The event about this member is still on its way.
	}
	return r.incomplete
}

// WaitReady waits until [Table.Ready] returns nil. A member that has failed delays it until that
// member is declared down. Give the context a deadline, because a living member that this one
// cannot reach delays it for as long as that lasts.
//
// If the context ends first, the error wraps its cause and says what is missing. If the node is
// closed, the error is [selkie.ErrClosed].
func (t *Table) WaitReady(ctx context.Context) error {
	for {
		err := t.Ready()
		switch {
		case t.ctx.Err() != nil:
			return selkie.ErrClosed
		case err == nil:
			return nil
		case ctx.Err() != nil:
			return fmt.Errorf("%w: %w", context.Cause(ctx), err)
		}
		sleep(ctx, readyInterval)
	}
}
