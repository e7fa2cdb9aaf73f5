package replication

import (
	"context"
	"encoding/binary"
	"maps"
	"math"
	"sync"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// starts knows when the processes of other members started, by our own clock. It asks each how long
// it has run, so no wall clock is involved. The result is too early by at most the time that the
// question took.
type starts struct {
	cluster Cluster
	quick   time.Duration // A question that takes longer is repeated, unless the path explains the delay.
	ours    time.Time

	mu    sync.Mutex
	known map[swim.ID]time.Time
}

const (
	// uptimeTries is how often a member is asked if no answer is quick.
	uptimeTries = 3
	// The first call is repeated if it takes longer than precise, because it also has to find a way
	// to the member.
	precise = 10 * time.Millisecond
	// longestPath caps the delay attributed to network latency, because packet loss inflates the
	// round-trip estimate.
	longestPath = time.Second
)

// of returns when a member started. Its errors are those of [Cluster.Call].
func (s *starts) of(ctx context.Context, id swim.ID) (time.Time, error) {
	s.mu.Lock()
	started, isKnown := s.known[id]
	s.mu.Unlock()
	if isKnown {
		return started, nil
	}
	for try := range uptimeTries {
		asked := time.Now()
		answer, err := s.cluster.Call(ctx, id, []byte{forUptime}, 8)
		if err != nil {
			return time.Time{}, err
		}
		if len(answer) < 8 || binary.BigEndian.Uint64(answer) > math.MaxInt64 {
			return time.Time{}, errMalformed
		}
		if earliest := asked.Add(-time.Duration(binary.BigEndian.Uint64(answer))); earliest.After(started) {
			started = earliest
		}
		if took := time.Since(asked); took <= precise || (try > 0 && took <= max(s.quick, min(s.cluster.RetryAfter(id), longestPath))) {
			break
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.known[id] = started
	return started, nil
}

// answer returns how long we have run, in nanoseconds.
func (s *starts) answer() []byte {
	return binary.BigEndian.AppendUint64(nil, uint64(time.Since(s.ours)))
}

func (s *starts) expire() {
	s.mu.Lock()
	isEmpty := len(s.known) == 0
	s.mu.Unlock()
	if isEmpty { // A node that sends nothing needs no list of members.
		return
	}
	members := s.cluster.Members()
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.known, func(id swim.ID, _ time.Time) bool { return !members.IsActive(id) })
}
