package swim

import "time"

// lateness tells a pause of the process from a driver whose timer events are always late. Rule 4.15.
//
// A pause voids the running probe and moves all deadlines, so a core that took every late event for a pause
// would never find a death. Therefore each pause that closely follows another one doubles how late an event may
// be. The limit falls again when the events no longer need it.
type lateness struct {
	doublings  int           // of Config.StallLimit
	closeUntil Instant       // a pause that begins before this follows the last one closely
	worst      time.Duration // the greatest lateness in the current window
	periods    int           // probe periods in the current window
}

const (
	// closePauses is within how many probe periods a pause follows another one closely. So in the long run,
	// there is a whole probe between any two pauses.
	closePauses = 2
	// latenessWindow is after how many probe periods the limit is lowered to what their events needed.
	latenessWindow = 8
	// maxDoublings keeps the limit far from an overflow.
	maxDoublings = 30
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

// notePause raises the limit if a pause follows the last one closely. period is the present time between two probes.
func (l *lateness) notePause(began, ended Instant, period time.Duration) {
	if began < l.closeUntil {
		l.doublings = min(l.doublings+1, maxDoublings)
	}
	l.closeUntil = ended.Add(multiple(period, closePauses))
}

// notePeriod notes that a probe period has ended.
func (l *lateness) notePeriod(stallLimit time.Duration) {
	if l.periods++; l.periods < latenessWindow {
		return
	}
	for l.doublings > 0 && l.worst <= l.limit(stallLimit)/2 {
		l.doublings--
	}
	l.worst, l.periods = 0, 0
}
