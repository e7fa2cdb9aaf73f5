package liveness

import (
	"slices"
	"time"

	"github.com/selkie-go/selkie/internal/node/pace"
	"github.com/selkie-go/selkie/swim"
)

// A stopwatch times the core's pings and introductions, and passes the results to the estimates of
// round trips. It also takes answers that come too late for the core. The loop owns it.
type stopwatch struct {
	trips   *pace.RoundTrips
	running []timing // The oldest entry comes first.
}

// A timing is a question whose answer has not come.
type timing struct {
	to     swim.ID
	answer swim.Message
	began  time.Time
}

// maxTimings exceeds the number of unanswered introductions and pings that the protocol core can
// have at once.
const maxTimings = 12

// sent notes a question in a datagram. An earlier one to the same member was probably lost.
func (s *stopwatch) sent(to swim.ID, answer swim.Message) {
	s.cancel(to)
	if len(s.running) == maxTimings {
		s.running = slices.Delete(s.running, 0, 1)
	}
	s.running = append(s.running, timing{to, answer, time.Now()})
}

// cancel stops timing a member. A question over a stream is answered in a datagram too, which must
// not count as the answer to an earlier one.
func (s *stopwatch) cancel(member swim.ID) {
	s.running = slices.DeleteFunc(s.running, func(t timing) bool { return t.to == member })
}

func (s *stopwatch) received(from swim.ID, answer swim.Message) {
	if i := slices.IndexFunc(s.running, func(t timing) bool { return t.to == from && t.answer == answer }); i >= 0 {
		s.trips.Note(from, time.Since(s.running[i].began), 1)
		s.running = slices.Delete(s.running, i, i+1)
	}
}
