package loop

import (
	"time"

	"github.com/selkie-go/selkie/swim"
)

// TimeOf converts an instant of the core, given the current time of both clocks. Zero stays zero.
func TimeOf(at swim.Instant, now time.Time, clock swim.Instant) time.Time {
	if at == 0 {
		return time.Time{}
	}
	return now.Add(at.Sub(clock))
}
