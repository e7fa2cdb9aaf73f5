package outages

import (
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/nodetest"
)

// pause stops a member, as a live migration does, and returns when the member runs again.
func (s *site) pause(member int, d time.Duration) {
	s.network.Host(addrOf(member)).Pause(d)
	nodetest.Stall(s.nodes[member], d)
}

// After a pause, TCP delivers the pings that it has held up. Their late answers inflate the
// estimated round trip.
func TestPauseOverTCPDoesNotDelayTheNextDetection(t *testing.T) {
	t.Parallel()
	callers := []int{0, 1}
	servers := []int{2, 3}
	var listed []time.Duration
	layout{size: 6, callers: 1, overTCP: true}.eachSeed(t, func(s *site) {
		s.pause(servers[0], 4*time.Second)
		time.Sleep(10 * time.Second)
		s.cut(everything, callers, servers)
		o := s.observe(30*time.Second, callers, servers)
		listed = append(listed, o.listed)
	})
	report(t, "the time for which they are listed", listed, 14*time.Second, 21*time.Second)
}
