package pinger

import (
	"time"

	"github.com/selkie-go/selkie/swim"
)

// slowMemory is for how long after a slow answer further ones are expected.
const slowMemory = 10 * time.Second

// A waitLimit limits how long a ping over TCP waits for its answer.
//
// Answers that a pause or a cut has held up inflate the estimated round trip, and an idle node gets
// no samples that would correct it. So a long estimate is trusted only while slow answers keep
// coming, as they do in overload or behind a full queue.
type waitLimit struct {
	period    time.Duration
	roundTrip time.Duration // An answer that takes longer is slow.
	slowUntil swim.Instant  // Slow answers are expected until this time.
}

// noteAnswer records the answer to the ping with the given send time.
func (l *waitLimit) noteAnswer(sent, now swim.Instant) {
	if now.Sub(sent) > l.roundTrip {
		l.slowUntil = now.Add(slowMemory)
	}
}

// at returns the limit for a ping that is sent now. It is at least a second, because TCP repeats a
// lost segment no sooner if the period is short.
func (l *waitLimit) at(now swim.Instant) time.Duration {
	return max(l.period, time.Second, l.slowUntil.Sub(now))
}
