package leader

import (
	"slices"
	"time"

	"github.com/selkie-go/selkie/leader/internal/wire"
)

// A Tenure is the time for which a holder has had a lease. Its times are on this member's clock.
type Tenure struct {
	Holder Holder
	From   time.Time
	Until  time.Time // Until is zero while the lease is held.
	// BeganEarlier means that the lease was granted before Raft's leader was elected. From is then
	// the time of the election.
	BeganEarlier bool
	// Expired says that the lease ended without a release, because its holder failed or was
	// evicted.
	Expired bool
}

// tenuresOf returns the tenures in a status that has just arrived, oldest first.
func tenuresOf(status wire.Status, now time.Time) (tenures []Tenure) {
	history := status.History
	if len(history.Ages) != len(status.Holders) {
		return nil
	}
	begin := func(h wire.Holder, age time.Duration) Tenure {
		return Tenure{Holder: Holder(h), From: now.Add(-age), BeganEarlier: age >= history.Span}
	}
	for _, ended := range history.Ended {
		t := begin(ended.Holder, ended.Began)
		t.Until = now.Add(-ended.Ended)
		t.Expired = ended.Expired
		tenures = append(tenures, t)
	}
	for i, h := range status.Holders {
		tenures = append(tenures, begin(h, history.Ages[i]))
	}
	slices.SortStableFunc(tenures, func(a, b Tenure) int { return a.From.Compare(b.From) })
	return tenures
}
