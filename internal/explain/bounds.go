package explain

import "time"

// This file words the times that an agent knows only as bounds.

// joinTime is how long it may take an agent to learn the present state of a member that it has just
// met. Until then, it may have a saved record, or one without tags.
const joinTime = 5 * time.Second

// clockOrBound is like clock, and says so if the real time may be earlier.
func clockOrBound(t time.Time, isBound bool) string {
	if isBound {
		return clock(t) + " or earlier"
	}
	return clock(t)
}

// shortClock is clockOrBound for a column of times.
func shortClock(t time.Time, isBound bool) string {
	if isBound {
		return "by " + clock(t)
	}
	return clock(t)
}

// Bounds says which times of a period are only the latest possible ones, because the agent has not
// seen the change itself.
type Bounds struct {
	BeganEarlier bool `json:"began_earlier,omitempty"`
	EndedEarlier bool `json:"ended_earlier,omitempty"`
}

// length returns what is known about the time between the beginning and the end of a period.
func (b Bounds) length(from, end time.Time) string {
	switch {
	case b.BeganEarlier && b.EndedEarlier:
		return "an unknown time"
	case b.BeganEarlier:
		return "at least " + span(end.Sub(from))
	case b.EndedEarlier:
		return "at most " + span(end.Sub(from))
	}
	return span(end.Sub(from))
}
