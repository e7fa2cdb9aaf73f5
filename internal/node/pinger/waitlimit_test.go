package pinger

import (
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/node/loop"
)

func TestWaitIsLimitedToAPeriodOrASecond(t *testing.T) {
	short := waitLimit{period: 250 * time.Millisecond}
	assert.Equal(t, "the limit with a short period", short.at(loop.ClockStart), time.Second)
	long := waitLimit{period: 5 * time.Second}
	assert.Equal(t, "the limit with a long period", long.at(loop.ClockStart), 5*time.Second)
}

func TestOnlyARecentSlowAnswerAllowsALongerWait(t *testing.T) {
	limit := waitLimit{period: time.Second, roundTrip: 500 * time.Millisecond}
	now := loop.ClockStart.Add(time.Minute)
	limit.noteAnswer(now.Add(-time.Millisecond), now)
	assert.Equal(t, "the limit after a quick answer", limit.at(now), time.Second)

	limit.noteAnswer(now.Add(-2*time.Second), now)
	limit.noteAnswer(now.Add(-time.Millisecond), now)
	assert.Equal(t, "the limit after a slow and a quick answer", limit.at(now), 10*time.Second)
	assert.Equal(t, "the limit 6 s later", limit.at(now.Add(6*time.Second)), 4*time.Second)
	assert.Equal(t, "the limit 10 s later", limit.at(now.Add(10*time.Second)), time.Second)
}
