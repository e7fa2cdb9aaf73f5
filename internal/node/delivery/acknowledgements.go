package delivery

import (
	"time"

	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/swim"
)

// acknowledgeAfter is how long a handler may take before the caller is told that its request has
// arrived. Without that, the caller could not tell a slow handler from a full link or a lost
// datagram.
const acknowledgeAfter = 5 * time.Millisecond

// acknowledgements lists the requests that came in a datagram and have had no reply, oldest first.
// The loop owns it.
type acknowledgements []acknowledgement

type acknowledgement struct {
	to     swim.ID
	number uint64
	due    swim.Instant
}

func (a acknowledgements) due() swim.Instant {
	if len(a) == 0 {
		return loop.Never
	}
	return a[0].due
}

// acknowledge sends the acknowledgements that are due, and drops any that an answer has replaced.
func (d *Service) acknowledge() {
	for ; len(d.acknowledgements) > 0; d.acknowledgements = d.acknowledgements[1:] {
		next := d.acknowledgements[0]
		if p := d.history.past[messageNumber{next.to.Addr(), next.number}]; p == nil || p.result != outcomeWaits {
			continue
		}
		if next.due > d.env.Clock() {
			return
		}
		d.reply(next.to, appendOutcome(next.number, outcomeWaits, nil, anyRoom))
	}
	d.acknowledgements = nil
}
