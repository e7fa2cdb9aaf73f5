package voter

import (
	"sync"
	"time"
)

const (
	// lapTime is how often a running stopwatch checks that the process runs.
	lapTime = 100 * time.Millisecond
	// longestLap is the most that a lap counts for. The rest of it was a pause of the process.
	longestLap = 2 * lapTime
)

// A stopwatch measures the time in which the process runs, so that its pauses are not blamed on the
// disk. The zero value is stopped, and any goroutine may call it.
type stopwatch struct {
	mu       sync.Mutex
	timer    *time.Timer
	lapBegan time.Time     // lapBegan is zero while the stopwatch is stopped.
	earlier  time.Duration // earlier is the sum of the finished laps.
}

func (s *stopwatch) start() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lapBegan = time.Now()
	s.earlier = 0
	if s.timer == nil {
		s.timer = time.AfterFunc(lapTime, s.endLap)
		return
	}
	s.timer.Reset(lapTime)
}

func (s *stopwatch) stop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lapBegan = time.Time{}
	s.timer.Stop()
}

func (s *stopwatch) endLap() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.lapBegan.IsZero() {
		return
	}
	s.earlier += min(time.Since(s.lapBegan), longestLap)
	s.lapBegan = time.Now()
	s.timer.Reset(lapTime)
}

// elapsed returns for how long the process has run since start, or 0 after stop.
func (s *stopwatch) elapsed() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.lapBegan.IsZero() {
		return 0
	}
	return s.earlier + min(time.Since(s.lapBegan), longestLap)
}
