package pace

import "time"

// A window is how many bytes a node may have on their way. It follows the delay of answers, not their loss: a queue in
// front of a narrow link delays the node's probes long before it overflows.
type window struct {
	target time.Duration // the delay that is acceptable
	size   int
	// cautiousUntil is when the latest cut is forgotten. Until then the window is close to what the link carries, and
	// grows slowly.
	cautiousUntil time.Time
}

const (
	// initialWindow holds one value of the greatest size, or a small write for a few hundred members.
	initialWindow = 64 << 10
	// minWindow takes an eighth of a second at 256 kbit/s.
	minWindow = 4 << 10
	maxWindow = 16 << 20
	// maxGrowth is the most bytes by which a confirmed byte opens the window.
	maxGrowth = 16
	// memory is for how long a cut, or a large window that is not used, still says something about the link.
	memory = 10 * time.Second
)

func (w *window) isCautious(now time.Time) bool { return now.Before(w.cautiousUntil) }

// grow opens the window after some bytes were confirmed in time. The shorter their delay, the more room the link has.
func (w *window) grow(bytes int, delay time.Duration, now time.Time) {
	more := bytes / 2
	if !w.isCautious(now) {
		more = bytes * int(max(w.target/max(delay, w.target/maxGrowth, 1), 1))
	}
	w.size = min(w.size+more, maxWindow)
}

// cut halves the window, or the part of it that was in use when the link fell behind.
func (w *window) cut(used int, now time.Time) {
	w.size = max(min(w.size, max(used, initialWindow))/2, minWindow)
	w.cautiousUntil = now.Add(memory)
}

// restart takes back the growth of a window that has not been used for a while.
func (w *window) restart() { w.size = min(w.size, initialWindow) }
