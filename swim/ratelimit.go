package swim

import "time"

// A rateLimit bounds how often something happens within a second, or what it costs.
type rateLimit struct {
	since Instant
	n     int
}

// allow reports whether it may happen once more now.
func (w *rateLimit) allow(now Instant, most int) bool { return w.spend(now, 1, most) }

// spend reports whether something with this cost may happen now. If it costs more than
// the limit, it may happen alone.
func (w *rateLimit) spend(now Instant, cost, most int) bool {
	if w.n == 0 || now.Sub(w.since) >= time.Second {
		*w = rateLimit{since: now}
	}
	if w.n > 0 && w.n > most-cost || most <= 0 {
		return false
	}
	w.n += cost
	return true
}
