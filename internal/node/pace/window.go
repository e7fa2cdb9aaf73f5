package pace

import "time"

// A window is how many bytes may be in flight to all members. It follows the delay of answers, not
// their loss: a queue in front of a narrow link delays the node's probes long before it overflows.
type window struct {
	size int
	// Until cautiousUntil the window grows slowly, because a recent cut has shown that it is near
	// the link's capacity.
	cautiousUntil time.Time
	// Flights up to settled say nothing new if they are late. They left before the latest cut, or
	// before a flight that was prompt and so found no queue.
	settled uint64
	// answered is the latest flight that has an answer, which came at answeredAt.
	answered   uint64
	answeredAt time.Time
}

const (
	// narrowRate is the rate of a link of 256 kbit/s in bytes a second. Windows begin with what
	// such a link can take.
	narrowRate = 32 << 10
	// initialWindow is shared by all members. It holds a small write to forty members.
	initialWindow = narrowRate / 8 * 3
	minWindow     = narrowRate / 8
	maxWindow     = 16 << 20
	// streamWindow is the minimum window for streams until congestion is seen. Unlike datagram
	// bursts, streams start slowly.
	streamWindow = 64 << 10
	// maxGrowth is the maximum window growth, in bytes per acknowledged byte.
	maxGrowth = 16
	// memory is how long a window reduction, or a large but unused window, remains valid as an
	// estimate of the link.
	memory = 10 * time.Second
)

// leastWindow returns the window that saturates a link of narrowRate at the given round-trip time.
func leastWindow(roundTrip time.Duration) int {
	return int(min(max(roundTrip*narrowRate/time.Second, minWindow), initialWindow))
}

func (w *window) isCautious(now time.Time) bool { return now.Before(w.cautiousUntil) }

// A growth is the increase of the window, in bytes per acknowledged byte.
type growth struct{ usual, cautious float64 }

// growthAfter returns the growth for an answer that took some delay beyond the base round trip. If
// there is hardly any, the link has plenty of room. Otherwise a queue has formed, which may grow to
// the target in the next round trip.
//
// The delay of a stream says less, because it includes the slow start of TCP.
func growthAfter(base, delay, target time.Duration, isStream bool) growth {
	delay = max(delay, target/2/maxGrowth)
	factor := float64(target-delay) / float64(base+delay)
	if isStream {
		factor = 1
	}
	if delay <= target/4 {
		return growth{float64(target/2) / float64(delay), min(factor, 0.5)}
	}
	return growth{factor, min(factor, 0.5)}
}

// grow opens the window after some bytes were confirmed in time.
func (w *window) grow(bytes int, g growth, now time.Time) {
	factor := g.usual
	if w.isCautious(now) {
		factor = g.cautious
	}
	w.size = min(w.size+int(factor*float64(bytes)), maxWindow)
}

// cut halves the window, or the part of it that was in use when the link fell behind. last is the
// latest flight's number.
func (w *window) cut(used, least int, last uint64, now time.Time) {
	w.size = max(min(w.size, max(used, initialWindow))/2, least)
	w.cautiousUntil = now.Add(memory)
	w.settled = last
}

func (w *window) noteAnswer(flight uint64, now time.Time) {
	if flight >= w.answered {
		w.answered = flight
		w.answeredAt = now
	}
}

// waitingSince returns from when to count the wait for the answer to a flight. While the answers to
// earlier flights keep coming and none to a later one has, it is in a queue and not lost.
func (w *window) waitingSince(flight uint64, departed time.Time) time.Time {
	if flight > w.answered && w.answeredAt.After(departed) {
		return w.answeredAt
	}
	return departed
}
