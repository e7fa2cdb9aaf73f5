package pinger

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/peer"
	"github.com/selkie-go/selkie/swim"
)

// A pingerRig has a pinger on an idle loop. Its only member is Ann, who answers no datagram.
type pingerRig struct {
	*Pinger
	loop        *loop.Loop
	tap         *parttest.Tap
	directory   *rig
	hasServices bool
}

func withPinger(t *testing.T, test func(*testing.T, *pingerRig)) {
	synctest.Test(t, func(t *testing.T) {
		client, tap := parttest.IdleClient(t)
		r := &pingerRig{loop: tap.Loop, tap: tap, directory: newRig(t, 0), hasServices: true}
		r.directory.statuses[parttest.Ann.Addr()] = Alive
		r.Pinger = New(Config{
			Loop:                 r.loop,
			Client:               client,
			Features:             peer.NewFeatures(client),
			Directory:            r.directory,
			HasServices:          func() bool { return r.hasServices },
			AreConnectionsScarce: func() bool { return false },
			Changed:              func() {},
		})
		test(t, r)
	})
}

// pass lets time pass, and runs the pinger as a loop would.
func (r *pingerRig) pass(d time.Duration) {
	const step = 10 * time.Millisecond
	for ; d > 0; d -= step {
		r.Run()
		parttest.RunCalls(r.loop, step)
	}
}

func TestP9LateProbeCausesAPingOnlyInAClusterWithServices(t *testing.T) {
	for hasServices, want := range map[bool]int{false: 0, true: 1} {
		withPinger(t, func(t *testing.T, r *pingerRig) {
			r.hasServices = hasServices
			r.NoteLateProbe(parttest.Ann)
			r.Run()
			assert.Equal(t, "pings", len(r.tap.Messages()), want)
		})
	}
}

func TestP9NodeThatHasLeftFindsNoMemberSilent(t *testing.T) {
	withPinger(t, func(t *testing.T, r *pingerRig) {
		r.NoteLateProbe(parttest.Ann)
		assert.Must(t, r.loop.Core().Leave(r.loop.Outbox()))
		r.pass(2 * time.Second)
		assert.Equal(t, "the timer", r.Due(), loop.Never)
		assert.Equal(t, "findings", len(r.Evidence().Findings), 0)
	})
}

func TestP2MemberThatAnswersOnlyOverStreamsIsNotSilent(t *testing.T) {
	withPinger(t, func(t *testing.T, r *pingerRig) {
		r.tap.Serve = parttest.Answers(link.Message{Kind: link.KindDone, From: parttest.Ann, To: parttest.Me})
		r.NoteLateProbe(parttest.Ann)
		r.pass(2 * time.Second)
		assert.Equal(t, "pings", len(r.tap.Messages()), streamTry)
		assert.Equal(t, "findings", len(r.Evidence().Findings), 0)
	})
}

func TestFindingAboutAMemberThatIsGoneIsDroppedAtOnce(t *testing.T) {
	withPinger(t, func(t *testing.T, r *pingerRig) {
		r.NoteLateProbe(parttest.Ann)
		r.pass(2 * time.Second)
		assert.Equal(t, "findings before", len(r.Evidence().Findings), 1)
		r.directory.statuses[parttest.Ann.Addr()] = Absent
		r.NoteChange(swim.Notification[swim.ID]{Kind: swim.NotifyGone, Member: parttest.Left(parttest.Ann)})
		r.Run()
		assert.Equal(t, "findings afterwards", len(r.Evidence().Findings), 0)
	})
}
