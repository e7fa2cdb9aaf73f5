package pathcheck

import (
	"fmt"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/pathcheck/reach"
	"github.com/selkie-go/selkie/internal/node/peer"
	"github.com/selkie-go/selkie/internal/node/problem"
	"github.com/selkie-go/selkie/swim"
)

// idleChecker returns a checker on an idle loop that knows one member.
func idleChecker(t *testing.T, wire loop.Wire) *Checker {
	return checkerOf(parttest.IdleClientOn(t, wire))
}

func checkerOf(client *peer.Client, tap *parttest.Tap) *Checker {
	return NewChecker(Config{
		Loop: tap.Loop, Client: client, Features: peer.NewFeatures(client), Problems: problem.NewList(tap.Loop.Log()),
		Bound: tap.LocalAddr(), WasOurs: func(uint64) bool { return true },
	})
}

func TestOnlyTwoLateProbesInARowAskForACheck(t *testing.T) {
	for _, test := range []struct {
		late []bool
		want bool
	}{
		{[]bool{false, false}, false},
		{[]bool{true}, false},
		{[]bool{true, false, true}, false},
		{[]bool{false, true, true}, true},
	} {
		c := idleChecker(t, loop.Compact)
		for _, isLate := range test.late {
			c.FollowProbe(swim.TimerProbe, true)
			c.FollowProbe(swim.TimerIndirect, isLate)
		}
		assert.Equal(t, fmt.Sprint("a check is due after ", test.late), c.Due() != loop.Never, test.want)
	}
}

func TestNothingIsCheckedOnFocasWire(t *testing.T) {
	c := idleChecker(t, loop.Foca)
	c.Suspect()
	assert.Equal(t, "the next check", c.Due(), loop.Never)
	assert.Equal(t, "readiness need not wait", c.IsKnown(), true)
}

func TestStrangerCannotAskForATestByDatagram(t *testing.T) {
	question := link.Message{Kind: link.KindTrial, From: parttest.Ben, To: parttest.Me, Body: reach.Question{}.Append(nil)}
	assert.WantError(t, "the question", idleChecker(t, loop.Compact).HandleDatagram(question), peer.ErrNotMember)
}
