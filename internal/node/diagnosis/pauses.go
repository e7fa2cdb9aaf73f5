package diagnosis

import (
	"fmt"
	"slices"
	"time"

	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/problem"
)

// recentPauses finds the longest pause within [problem.IncidentDuration] of the latest one. It
// keeps only those that are longer than all later ones, so the longest comes first.
type recentPauses struct{ kept []endedPause }

type endedPause struct {
	loop.Pause
	ended time.Time
}

func (r *recentPauses) add(now time.Time, pause loop.Pause) {
	r.kept = slices.DeleteFunc(r.kept, func(old endedPause) bool {
		return old.AtMost <= pause.AtMost || now.Sub(old.ended) > problem.IncidentDuration
	})
	r.kept = append(r.kept, endedPause{Pause: pause, ended: now})
}

// longest must not be called before add.
func (r *recentPauses) longest() loop.Pause { return r.kept[0].Pause }

func lengthOf(pause loop.Pause) string {
	const unit = 100 * time.Millisecond
	return fmt.Sprintf("between %v and %v", pause.AtLeast.Truncate(unit), pause.AtMost.Truncate(unit)+unit)
}
