package balance

import (
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// A backlogRig has the calls to one target.
type backlogRig struct {
	all backlogs[int]
	now time.Time
}

func newBacklogRig() *backlogRig { return &backlogRig{all: make(backlogs[int]), now: time.Unix(1, 0)} }

// begin begins some calls, and lets some time pass after each.
func (r *backlogRig) begin(count int, pause time.Duration) (calls []*ticket) {
	for range count {
		calls = append(calls, r.all.begin(0, r.now))
		r.now = r.now.Add(pause)
	}
	return calls
}

func (r *backlogRig) isBehindAfter(d time.Duration) bool { return r.all.isBehind(0, r.now.Add(d)) }

func TestTargetIsBehindWithFiveCallsOfWhichTheFirstIsOld(t *testing.T) {
	r := newBacklogRig()
	r.begin(behindCalls-1, 0)
	assert.Equal(t, "with four calls", r.isBehindAfter(behindTime), false)
	r.begin(1, 0)
	assert.Equal(t, "with five young calls", r.isBehindAfter(behindTime-1), false)
	assert.Equal(t, "with five old calls", r.isBehindAfter(behindTime), true)
	assert.Equal(t, "when its next call is due", r.isBehindAfter(probeInterval), false)
}

func TestOnlyCallsAfterTheLatestBegunAnsweredCallCount(t *testing.T) {
	r := newBacklogRig()
	slow := r.begin(behindCalls, time.Minute)
	young := r.begin(behindCalls+1, time.Millisecond)
	assert.Equal(t, "before any answer", r.isBehindAfter(0), true)
	r.all.end(0, young[0], true, false, r.now)
	r.all.end(0, slow[0], true, false, r.now)
	assert.Equal(t, "after the answer to a later call", r.isBehindAfter(0), false)
	assert.Equal(t, "when the calls after that are old", r.isBehindAfter(behindTime), true)
	r.all.end(0, young[1], true, false, r.now)
	assert.Equal(t, "with four of them left", r.isBehindAfter(behindTime), false)
}

func TestCallThatEndsWithoutAnAnswerStillCounts(t *testing.T) {
	r := newBacklogRig()
	for _, call := range r.begin(behindCalls, 0) {
		r.all.end(0, call, false, true, r.now)
	}
	assert.Equal(t, "after the deadlines", r.isBehindAfter(behindTime), true)
	assert.Equal(t, "it takes the calls of others", r.all.canTakeFrom(0, 1, r.now.Add(time.Hour)), false)
	r.all.end(0, r.begin(1, 0)[0], true, false, r.now)
	assert.Equal(t, "the backlogs after a success", len(r.all), 0)
}

func TestPauseDoublesOnlyWhileThePreviousCallIsOpen(t *testing.T) {
	r := newBacklogRig()
	r.begin(behindCalls, 0)
	r.now = r.now.Add(4 * probeInterval)
	r.begin(1, 0)
	assert.Equal(t, "before the doubled pause has passed", r.isBehindAfter(4*probeInterval-1), true)
	assert.Equal(t, "afterwards", r.isBehindAfter(4*probeInterval), false)
	r.now = r.now.Add(time.Hour)
	probe := r.begin(1, 0)[0]
	assert.Equal(t, "after the longest pause", r.isBehindAfter(longestPause), false)
	r.all.end(0, probe, false, true, r.now)
	assert.Equal(t, "a second after a call that has ended", r.isBehindAfter(probeInterval), false)
}

func TestSlowCallThatEndsLateDoesNotAnswerNewerOnes(t *testing.T) {
	r := newBacklogRig()
	old := r.begin(behindCalls, 0)
	r.all.end(0, old[behindCalls-1], true, false, r.now)
	r.begin(behindCalls, 0)
	r.all.end(0, old[behindCalls-2], true, false, r.now)
	assert.Equal(t, "behind", r.isBehindAfter(behindTime), true)
}

func TestBacklogsForgetTargetsThatHaveGone(t *testing.T) {
	all := make(backlogs[int])
	for to := range 3 * maxBacklogs {
		all.end(to, all.begin(to, time.Now()), false, true, time.Now())
	}
	assert.AtMost(t, "backlogs", len(all), maxBacklogs)
}
