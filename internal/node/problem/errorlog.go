package problem

import (
	"log/slog"
	"maps"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// ErrorLog decides which repeated errors are logged: the first about something, then three on the
// first day and one a day after that. It makes no difference whether something fails for good or
// now and then.
type ErrorLog map[string]*repeated

// Report logs a failed lookup of name, subject to the rate limit, and logs when the lookup succeeds
// again.
func (r ErrorLog) Report(log *slog.Logger, now swim.Instant, failure, name string, err error) {
	switch what := failure + " " + name; {
	case err != nil && r.failed(now, what):
		log.Warn(failure, "name", name, "error", err)
	case err == nil && r.solved(what):
		log.Info("found again", "name", name)
	}
}

// failed reports whether to log that something failed.
func (r ErrorLog) failed(now swim.Instant, what string) bool {
	maps.DeleteFunc(r, func(_ string, e *repeated) bool { return now.Sub(e.last) > lastPause })
	e := r[what]
	if e == nil {
		if len(r) >= maxRepeats {
			return false
		}
		e = &repeated{}
		r[what] = e
	}
	e.last = now
	if now < e.next {
		return false
	}
	e.pause = min(max(firstPause, pauseGrows*e.pause), lastPause)
	e.next, e.logged = now.Add(e.pause), true
	return true
}

// solved reports whether to log that something works again: if its last failure was logged.
func (r ErrorLog) solved(what string) bool {
	e := r[what]
	if e == nil || !e.logged {
		return false
	}
	e.logged = false
	return true
}

type repeated struct {
	last, next swim.Instant // failure, and log line at the earliest
	pause      time.Duration
	logged     bool // since it was last found
}

const (
	firstPause = 10 * time.Minute
	pauseGrows = 12 // times after each line
	lastPause  = 24 * time.Hour
	maxRepeats = 256
)
