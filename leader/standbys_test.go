package leader

import (
	"slices"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/leader/internal/wire"
)

// An election makes all standbys ask the new leader at once.
func TestStandbysDoNotStayInStepAfterAnElection(t *testing.T) {
	t.Parallel()
	long.Only(t)
	inGroup(t, 24, abc, func(t *testing.T, w *world) {
		w.hold(w.named("d"))
		w.leader().kill()
		time.Sleep(30 * time.Second)

		const slots = 20
		var sent [slots]int
		node := w.leader().node
		for i := range 4 * slots {
			before := node.Stats().BytesSent
			time.Sleep(wire.WatchInterval / slots)
			sent[i%slots] += int(node.Stats().BytesSent - before)
		}
		total := 0
		for _, bytes := range sent {
			total += bytes
		}
		assert.AtMost(t, "the leader's bytes in its busiest moment", slices.Max(sent[:]), total*3/10)
	})
}
