// Package wallclock converts the times that leave a process.
package wallclock

import "time"

// Of returns a time that this process took as the wall clock has it now. If the clock was set
// meanwhile, whoever reads the time can still tell how long ago it was.
func Of(taken time.Time) time.Time {
	now := time.Now()
	if taken.IsZero() {
		return taken
	}
	if moved := now.Add(-now.Sub(taken)); moved.Round(0).Sub(taken.Round(0)).Abs() >= time.Second {
		return moved
	}
	return taken
}
