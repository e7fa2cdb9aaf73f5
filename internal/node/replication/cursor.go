package replication

import (
	"time"

	"github.com/selkie-go/selkie/swim"
)

// A cursor is the progress of the member at one address through the items of an outbox. When the
// member restarts, the new process continues where the old one stopped. The mutex of the outbox
// guards it.
//
// Its integer fields are item sequence numbers, and 0 <= from <= taken <= the number of the last
// item.
type cursor struct {
	// member is the record that the outbox saw in its latest round.
	member swim.Member[swim.ID]

	// taken is the last item that need not be sent to this address again. It never decreases. It is
	// less than the number before the outbox's first item if the member has missed items that were
	// dropped.
	taken uint64
	// from is the item after which the present process is known to keep everything up to taken.
	// Earlier items went to a former process, were dropped before they arrived, or were taken by a
	// member that may not keep them.
	from uint64
	// unrelayed is the last item that the relays were given before we knew the member, so we must
	// send up to it directly.
	unrelayed uint64

	// silentSince is when the member began to leave calls unanswered. It is zero while the member
	// answers.
	silentSince time.Time
	// confirmedAt is when the member last answered a batch, and ping is the one sent since then, or
	// nil.
	confirmedAt time.Time
	ping        *ping
	// sending has the goroutines that send to the member. It is nil if there is none.
	sending *sending
}

// newCursor returns the cursor of a member that is to get the items after start. The relays have
// the items up to relayed.
func newCursor(start, relayed uint64) *cursor {
	return &cursor{from: start, taken: start, unrelayed: relayed}
}

// observe updates the record of the member. A member that is back after an interruption starts
// afresh. If it had left, it has not missed the items that were dropped since, because they were
// not meant for it (rule W4).
func (c *cursor) observe(m swim.Member[swim.ID], dropped, relayed uint64) {
	if c.member.State == swim.Left {
		c.taken = max(c.taken, dropped)
	}
	if c.member.ID != m.ID || !c.member.Active() {
		c.from = c.taken
		c.unrelayed = relayed
		c.silentSince = time.Time{}
		c.ping = nil
	}
	c.member = m
}

func (c *cursor) confirm(last uint64) {
	c.taken = max(c.taken, last)
	c.silentSince = time.Time{}
	c.confirmedAt = time.Now()
	c.ping = nil
}

func (c *cursor) noteSilence() {
	if !c.isSilent() {
		c.silentSince = time.Now()
	}
}

func (c *cursor) isSilent() bool { return !c.silentSince.IsZero() }

// isAwaited reports whether the outbox still keeps items for the member. It stops once the member
// has been silent for timeout.
func (c *cursor) isAwaited(timeout time.Duration) bool {
	return !c.isSilent() || time.Since(c.silentSince) < timeout
}
