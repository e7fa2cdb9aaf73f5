package chans

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestSleepEndsAfterItsTimeOrWithTheCauseOfTheContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began, cause := time.Now(), errors.New("too late")
		ctx, cancel := context.WithTimeoutCause(t.Context(), time.Minute, cause)
		defer cancel()
		if err := Sleep(ctx, time.Second); err != nil || time.Since(began) != time.Second {
			t.Errorf("a short sleep returned %v after %v", err, time.Since(began))
		}
		if err := Sleep(ctx, time.Hour); err != cause || time.Since(began) != time.Minute {
			t.Errorf("a long sleep returned %v after %v", err, time.Since(began))
		}
	})
}

func TestSignalsNeitherBlockNorPileUp(t *testing.T) {
	c := make(chan struct{}, 1)
	Signal(c)
	Signal(c)
	if len(c) != 1 {
		t.Errorf("%d signals are waiting", len(c))
	}
}

func TestOnlyAClosedChannelIsClosed(t *testing.T) {
	c := make(chan struct{})
	if IsClosed(c) || IsClosed(nil) {
		t.Error("an open channel counts as closed")
	}
	close(c)
	if !IsClosed(c) {
		t.Error("a closed channel counts as open")
	}
}
