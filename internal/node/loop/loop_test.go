package loop_test

import (
	"errors"
	"log/slog"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/swim"
)

func TestCallsFailWhenTheLoopHasEnded(t *testing.T) {
	l := parttest.IdleLoop(t)
	go func() {
		for range 2 {
			c := <-l.Calls()
			c.Run(func() {})
		}
		l.MarkStopped()
	}()
	calls, failed := 0, errors.New("failed")
	if err := l.Do(func() { calls++ }); err != nil || calls != 1 {
		t.Errorf("%d calls, %v", calls, err)
	}
	if err := l.DoErr(func() error { return failed }); err != failed {
		t.Errorf("the error of a call became %v", err)
	}
	if err := l.Do(func() { calls++ }); err != loop.ErrClosed || calls != 1 {
		t.Errorf("after the end: %d calls, %v", calls, err)
	}
}

func TestIgnoredErrorsAreInTheDebugLog(t *testing.T) {
	l := parttest.IdleLoop(t)
	log := assert.BookOf(l.Log(), slog.LevelDebug)
	l.LogDropped(nil)
	l.LogDropped(assert.ErrTest)
	log.Want(t, assert.ErrTest.Error())
}

func TestPacketOnAStreamMustBeOfItsSender(t *testing.T) {
	l := parttest.IdleLoop(t, parttest.Alive(parttest.Ann))
	for from, want := range map[swim.ID]int{parttest.Ann: 1, parttest.Ben: 0} {
		acks, err := l.AnswerPacket(link.Message{Kind: link.KindPacket, From: from, To: parttest.Me, Body: parttest.Packet(swim.MessagePing, parttest.Ann, parttest.Me)})
		if len(acks) != want || (err == nil) != (want == 1) {
			t.Errorf("%v: %d acks, %v", from, len(acks), err)
		}
	}
}
