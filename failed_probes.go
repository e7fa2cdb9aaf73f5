package selkie

import (
	"slices"
	"time"
)

// A FailedProbe says over which paths this node probed a member without an answer.
type FailedProbe struct {
	Time    time.Time // of its end
	Helpers int       // members that were asked to probe, too
	Nacks   int       // helpers that reported no answer
	Stream  bool      // the ping was also tried over a stream
}

// failedProbes are the latest failed probes, the oldest first. The loop owns them.
type failedProbes []probeOfRecord

type probeOfRecord struct {
	id          ID
	incarnation uint64
	probe       FailedProbe
}

const maxFailedProbes = 32

func (f *failedProbes) add(m Member, p FailedProbe) {
	*f = append((*f)[max(0, len(*f)-maxFailedProbes+1):], probeOfRecord{m.ID, m.Incarnation, p})
}

// of returns the latest failed probe that a member has not refuted.
func (f *failedProbes) of(m Member) FailedProbe {
	for _, p := range slices.Backward(*f) {
		if p.id == m.ID && p.incarnation == m.Incarnation {
			return p.probe
		}
	}
	return FailedProbe{}
}
