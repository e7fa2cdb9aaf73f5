package liveness

import (
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/swim"
)

func TestLargerClustersTestFewerSuspectsAtOnce(t *testing.T) {
	isSuspect := func(swim.ID) bool { return true }
	for _, c := range []struct {
		members, atOnce int
		took            time.Duration
	}{{40, 20, 0}, {100, 20, 0}, {400, 6, 1400 * time.Millisecond}, {10000, 6, 1400 * time.Millisecond}} {
		var q portQueue
		for i := range 20 {
			q.add(parttest.ScatteredID(i))
		}
		now := loop.ClockStart
		tested := len(q.take(now, c.members, isSuspect))
		assert.Equal(t, "tests at once", tested, c.atOnce)
		for q.due() != loop.Never {
			now = q.due()
			tested += len(q.take(now, c.members, isSuspect))
		}
		assert.Equal(t, "all tests", tested, 20)
		assert.Equal(t, "their time", now.Sub(loop.ClockStart), c.took)
	}
}

func TestPortQueueIsBoundedAndSkipsFormerSuspects(t *testing.T) {
	var q portQueue
	for i := range maxWaitingPorts + 1 {
		assert.Equal(t, "queued", q.add(parttest.ScatteredID(i)), i < maxWaitingPorts)
	}
	last := parttest.ScatteredID(maxWaitingPorts - 1)
	assert.Equal(t, "queued again", q.add(last), true)
	assert.Equal(t, "tested", q.take(loop.ClockStart, 400, func(id swim.ID) bool { return id == last }), []swim.ID{last})
}
