package loop_test

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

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

func TestAwaitReturnsAfterTheTurnInWhichItsConditionHolds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := parttest.IdleLoop(t)
		holds, results := false, make(chan error, 1)
		go func() { results <- l.Await(t.Context(), func() bool { return holds }) }()
		parttest.RunCalls(l, time.Hour)
		assert.Equal(t, "results before", len(results), 0)
		holds = true
		l.WakeWaiters()
		assert.Must(t, <-results)
	})
}

func TestAwaitEndsWithItsContextOrTheLoop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := parttest.IdleLoop(t)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		looks, results := 0, make(chan error, 1)
		go func() { results <- l.Await(ctx, func() bool { looks++; return false }) }()
		parttest.RunCalls(l, time.Hour)
		assert.WantError(t, "after the deadline", <-results, context.DeadlineExceeded)
		l.WakeWaiters()
		assert.Equal(t, "evaluations of the condition in an hour", looks, 1)

		go func() { results <- l.Await(t.Context(), func() bool { return false }) }()
		parttest.RunCalls(l, 0)
		l.MarkStopped()
		assert.WantError(t, "after the end", <-results, loop.ErrClosed)
	})
}
