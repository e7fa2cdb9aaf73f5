package sim

import (
	"fmt"
	"time"
)

// activity counts the probes, updates and joins that a valid run must have.
type activity struct {
	probes, updates, ups uint64
}

// invalid returns why a run tested nothing. It is empty if members joined and probed each
// other.
func (o *oracle) invalid(faults int) string {
	w, a := o.w, &o.activity
	switch {
	case !w.Watch || len(w.nodes) < 2:
		return "" // a single node has no other to probe
	case a.ups == 0:
		return "no member joined another"
	case a.probes < o.leastProbes():
		return fmt.Sprintf("%d probes, at least %d expected", a.probes, o.leastProbes())
	case faults > 0 && a.updates == 0:
		return "faults happened, but no member sent an update"
	}
	return ""
}

// leastProbes is one in a hundred of the probes of a healthy cluster.
func (o *oracle) leastProbes() uint64 {
	w := o.w
	period := w.profile.Config.WithDefaults().Period
	rounds := uint64(w.now.Sub(0) / max(period, time.Millisecond))
	return max(1, rounds*uint64(len(w.nodes))/100)
}
