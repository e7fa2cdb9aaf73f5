package voting

import "time"

// This file has the times on which the rules rely.

const (
	// HostLease is for how long a host serves after a majority has last confirmed it (rule T8).
	HostLease = 20 * time.Second
	// RoundTime is how long a coordinator waits for the votes.
	RoundTime = 3 * time.Second

	// leastSilence is how long a coordinator must have waited for a host before it excludes that,
	// unless more than half of the hosts vote and the host refuses connections (rule T3).
	leastSilence = 4 * time.Second
	// longestSilence is after how long a host is excluded that answers the node, but not the table.
	longestSilence = 15 * time.Second
	// trialTime is for how long after its start a host is not trusted with all copies of a part
	// (rule T4).
	trialTime = 30 * time.Second
)

// WithDrift returns how long one host waits to be sure that a time has passed on another.
func WithDrift(d time.Duration) time.Duration { return d + d/10 }

// Age returns the time since a moment by the clock that shows more. The monotonic clock stands
// still while a machine is suspended, and the wall clock may be set back.
func Age(since, now time.Time) time.Duration {
	return max(now.Sub(since), now.Round(0).Sub(since.Round(0)))
}
