package swim

import "time"

// lateness tells a pause of the process from a driver whose timer events are always late.
// Rule 4.15.
//
// A pause voids the running probe and moves all deadlines, so a core that took every late event for
// a pause would never find a death. Therefore each pause that closely follows another one doubles
// how late an event may be. The limit falls again when the events no longer need it.
//
// A busy member of a large cluster is the exception. Its lateness is probably caused by the load,
// as in a mass join, and pauses shed load because they put off all tasks. So a limited number of
// its pauses leave the limit as it is.
type lateness struct {
	doublings  int           // of Config.StallLimit
	closeUntil Instant       // a pause that begins before this follows the last one closely
	worst      time.Duration // the greatest lateness in the current window
	periods    int           // probe periods in the current window

	countedSince Instant // when the count of packets began
	packets      int
	busyUntil    Instant
	excused      int // pauses that were put down to the load since the events were last punctual
}

const (
	// closePauses is within how many probe periods a pause follows another one closely. So in the
	// long run, there is a whole probe between any two pauses.
	closePauses = 2
	// latenessWindow is after how many probe periods the limit is lowered to what their events
	// needed.
	latenessWindow = 8
	// maxDoublings keeps the limit far from an overflow.
	maxDoublings = 30

	// A member that knows busyMembers and receives busyPackets in one period is busy for
	// busyPeriods. An idle one receives two or three.
	busyMembers = 64
	busyPackets = 20
	busyPeriods = 16
	// maxExcused is how many pauses of a busy member do not raise the limit.
	maxExcused = 16
)

// limit returns how late an event may be without showing a pause.
func (l *lateness) limit(stallLimit time.Duration) time.Duration {
	return multiple(stallLimit, 1<<l.doublings)
}

// noteEvent notes how late an event came, and reports whether that shows a pause.
func (l *lateness) noteEvent(late, stallLimit time.Duration) (isPause bool) {
	l.worst = max(l.worst, late)
	return late > l.limit(stallLimit)
}

func (l *lateness) isBusy(now Instant) bool { return now < l.busyUntil }

// notePause raises the limit if a pause follows the last one closely. period is the present time
// between two probes.
func (l *lateness) notePause(began, ended Instant, period time.Duration) {
	switch {
	case l.isBusy(ended) && l.excused < maxExcused:
		l.excused++
	case began < l.closeUntil:
		l.doublings = min(l.doublings+1, maxDoublings)
	}
	l.closeUntil = ended.Add(multiple(period, closePauses))
}

// notePacket counts a packet in a cluster of at least busyMembers. A member that becomes busy
// returns to the configured limit, because the same load may have raised it. period is
// [Config.Period].
func (l *lateness) notePacket(now Instant, period time.Duration) {
	if now.Sub(l.countedSince) > period {
		l.countedSince = now
		l.packets = 0
	}
	l.packets++
	if l.packets < busyPackets {
		return
	}
	if l.excused == 0 { // only once, or regular bursts could prevent all verdicts
		l.doublings = 0
	}
	l.busyUntil = now.Add(multiple(period, busyPeriods))
}

// notePeriod notes that a probe period has ended.
func (l *lateness) notePeriod(stallLimit time.Duration) {
	if l.periods++; l.periods < latenessWindow {
		return
	}
	for l.doublings > 0 && l.worst <= l.limit(stallLimit)/2 {
		l.doublings--
	}
	if l.worst <= stallLimit {
		l.excused = 0
	}
	l.worst = 0
	l.periods = 0
}
