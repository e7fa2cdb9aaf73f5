package voter

import (
	"slices"
	"time"

	"github.com/selkie-go/selkie/leader/internal/wire"
)

// maxEndedOfLease keeps a job that runs every minute from displacing the history of all other
// leases.
const maxEndedOfLease = 8

// A history has the times of the grants during one term of Raft's leader. It is only for display,
// so it is neither replicated nor saved.
type history struct {
	began   time.Time            // began is the start of the term.
	granted map[uint64]time.Time // granted is keyed by token, and lacks the leases of earlier terms.
	ended   []endedTenure        // ended is sorted from oldest to newest.
}

type endedTenure struct {
	holder      wire.Holder
	from, until time.Time // from is zero if the lease was granted in an earlier term.
	isExpired   bool
}

func newHistory(now time.Time) *history {
	return &history{began: now, granted: make(map[uint64]time.Time)}
}

// record notes that a lease has been granted or has ended. A free lease has the token 0.
func (h *history) record(before, after wire.Holder, isExpired bool, now time.Time) {
	if after.Token != 0 {
		h.granted[after.Token] = now
	}
	if before.Token == 0 {
		return
	}
	h.ended = append(h.ended, endedTenure{before, h.granted[before.Token], now, isExpired})
	delete(h.granted, before.Token)
	var ofLease []int
	for i, t := range h.ended {
		if t.holder.Lease == before.Lease {
			ofLease = append(ofLease, i)
		}
	}
	if len(ofLease) > maxEndedOfLease {
		h.ended = slices.Delete(h.ended, ofLease[0], ofLease[0]+1)
	}
	h.ended = h.ended[max(0, len(h.ended)-wire.MaxEnded):]
}

// describe returns the history with the ages of the present holders.
func (h *history) describe(holders []wire.Holder, now time.Time) wire.History {
	// The span is a little longer than any age of this term, even if the clock has not moved.
	described := wire.History{Span: now.Sub(h.began) + 1}
	age := func(from time.Time) time.Duration {
		if from.IsZero() {
			return described.Span
		}
		return now.Sub(from)
	}
	for _, holder := range holders {
		described.Ages = append(described.Ages, age(h.granted[holder.Token]))
	}
	for _, t := range h.ended {
		described.Ended = append(described.Ended, wire.Tenure{
			Holder: t.holder, Began: age(t.from), Ended: now.Sub(t.until), Expired: t.isExpired,
		})
	}
	return described
}
