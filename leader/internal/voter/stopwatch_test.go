package voter

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestPauseDuringATurnIsNoStuckWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var v Voter
		v.report.Store(&Report{})
		v.turnTime.start()
		v.turnTime.timer.Reset(9 * time.Second) // No timer fires in a paused process.
		for range 10 {
			time.Sleep(time.Second)
			assert.Equal(t, "the trouble after a pause", v.Report().Trouble, "")
		}
		time.Sleep(stuckAfter)
		assert.Equal(t, "a write that stays stuck is reported", v.Report().Trouble != "", true)
		v.turnTime.stop()
		assert.Equal(t, "the trouble after the turn", v.Report().Trouble, "")
	})
}

func TestVoterThatKeepsPausingHandsOverWithoutBlamingItsDisk(t *testing.T) {
	var d directory
	d.noteWrite(9*time.Second, longestLap)
	d.noteWrite(9*time.Second, longestLap)
	assert.Equal(t, "it hands over", d.staysSlow, true)
	assert.Equal(t, "the trouble", d.trouble(), "")
}
