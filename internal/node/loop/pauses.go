package loop

import (
	"sync"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// usualLateness is how late a turn may end without a pause. It covers the turn's own work, and the
// delays of a CPU quota.
const usualLateness = 250 * time.Millisecond

// A Pause is a time in which the process did not run. Only its bounds are known, because it may
// have begun at any moment while the loop was idle.
type Pause struct{ AtLeast, AtMost time.Duration }

// pauses infers from late turns of the loop when the process did not run. It needs no timer of its
// own, and ignores the wall clock.
type pauses struct {
	mu      sync.Mutex
	turned  swim.Instant  // turned is when the latest turn ended.
	due     swim.Instant  // due is when the next turn should begin, or 0 before the first one.
	resumed swim.Instant  // resumed is when the latest pause ended.
	total   time.Duration // total is the least length of all pauses before the latest turn.
}

// unrecorded returns the least length of a pause since the latest turn, or 0. After a pause, other
// goroutines may run before the loop does. The mutex is held.
func (p *pauses) unrecorded(now swim.Instant) time.Duration {
	late := now.Sub(p.due)
	if p.due == 0 || late <= usualLateness {
		return 0
	}
	return late
}

// EndTurn records that a turn has ended now, and when the next one is due. It returns the pause
// since the previous turn, which is zero if there was none.
func (l *Loop) EndTurn(now, due swim.Instant) (pause Pause) {
	p := &l.pauses
	p.mu.Lock()
	defer p.mu.Unlock()
	if late := p.unrecorded(now); late > 0 {
		pause = Pause{AtLeast: late, AtMost: now.Sub(p.turned)}
		p.total += late
		p.resumed = now
	}
	p.turned = now
	p.due = due
	return pause
}

// Running returns the time since the node's start, without the pauses of the process. It may step
// back by a fraction of a second when a delay turns out to be a pause.
func (e *Env) Running() time.Duration {
	p := &e.pauses
	p.mu.Lock()
	defer p.mu.Unlock()
	now := e.Clock()
	return now.Sub(ClockStart) - p.total - p.unrecorded(now)
}

// WasPausedSince reports whether the process was paused at some moment after t.
func (e *Env) WasPausedSince(t time.Time) bool {
	p := &e.pauses
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.resumed > ClockStart.Add(t.Sub(e.started)) || p.unrecorded(e.Clock()) > 0
}
