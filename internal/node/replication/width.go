package replication

import (
	"cmp"
	"time"

	"github.com/selkie-go/selkie/internal/node/pace"
	"github.com/selkie-go/selkie/internal/replica"
)

// A width is how many calls a repair keeps open (rule W13). Loss keeps a connection slow on a long
// path however much room that has, so further connections add their own rates. On a narrow link
// they only share one. The zero value is one call. All rates are in bytes a second.
type width struct {
	further int     // This many calls may be open beside the first.
	alone   float64 // This is the smoothed rate of a single call, or zero before the first sample.
	// These are the extreme rates of a single call since a second one was last tried, or zero.
	lowest, highest float64
}

const (
	// maxRepairCalls lets 32 newcomers share the 256 connections that a member accepts.
	maxRepairCalls = 8
	// leastSample is the size in bytes from which the time of an answer tells its rate.
	leastSample = replica.BatchSize / 4
	// Above fastRate, a repair asks for large answers instead of adding calls. On a slower link they
	// would take too long to arrive, and the round trips hardly matter.
	fastRate = 200 << 10
	// A call that gets no more than narrowRate, as at 256 kbit/s, has nothing to share.
	narrowRate = 2 * pace.MinRate
	// Even under heavy loss, TCP sends leastInRoundTrip bytes in each round trip. If a call gets
	// fewer, the link or the other member is the limit.
	leastInRoundTrip = 4 << 10
	// Rates are steady if the lowest has steadyShare of the highest. Loss makes them vary, and a full
	// link does not. There even a trial of a second call would make the queue drop more probes.
	steadyShare = 0.9
	// keptShare is the part of the rate of a single call that each of several has to keep. Two that
	// share a full link keep a half.
	keptShare = 0.7
)

func (w *width) calls() int { return 1 + w.further }

// noteAlone takes the rate of the only open call, and may try a second one.
func (w *width) noteAlone(rate float64, roundTrip time.Duration) {
	if w.alone != 0 { // The first call is slower, because it opens the connection.
		w.lowest = min(cmp.Or(w.lowest, rate), rate)
	}
	w.highest = max(w.highest, rate)
	w.alone = (cmp.Or(w.alone, rate) + rate) / 2
	varies := w.lowest != 0 && w.lowest < steadyShare*w.highest
	if varies && rate <= fastRate && mayBeHeldByLoss(rate, roundTrip) {
		*w = width{further: 1, alone: min(w.alone, rate)} // A lucky call must not set the standard.
	}
}

// noteShared takes the rate of one of several calls, and adds or removes a call.
func (w *width) noteShared(rate float64, roundTrip time.Duration) {
	if rate > keptShare*w.alone && mayBeHeldByLoss(rate, roundTrip) {
		w.further = min(w.further+1, maxRepairCalls-1)
	} else {
		w.further = max(w.further-1, 0)
	}
}

func mayBeHeldByLoss(rate float64, roundTrip time.Duration) bool {
	return rate > narrowRate && rate*roundTrip.Seconds() >= leastInRoundTrip
}
