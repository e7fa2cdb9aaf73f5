package selkie

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/swim"
)

// idleLoop returns a loop that does not run, so that a test can do what the loop does. Its core
// knows some active members.
func idleLoop(t *testing.T, members ...swim.Member[ID]) *loop {
	t.Helper()
	return loopOf(t, memberAt(0).ID, members...)
}

func loopOf(t testing.TB, self ID, members ...swim.Member[ID]) *loop {
	t.Helper()
	l := newLoop(slog.New(slog.DiscardHandler))
	cfg := swim.LAN(100)
	cfg.Notify.Updated = true
	core, err := swim.New(self, cfg, swim.Compact(), rand.New(rand.NewPCG(1, 2)))
	if err != nil {
		t.Fatal(err)
	}
	l.core = core
	err = core.Apply(func(yield func(swim.Update[ID]) bool) {
		for _, m := range members {
			if !yield(swim.Update[ID]{Member: m}) {
				return
			}
		}
	}, true, l.out)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func TestCallsFailWhenTheLoopHasEnded(t *testing.T) {
	l := idleLoop(t)
	go func() {
		for range 2 {
			c := <-l.calls
			c.f()
			close(c.done)
		}
		close(l.stopped)
	}()
	calls, failed := 0, errors.New("failed")
	if err := l.do(func() { calls++ }); err != nil || calls != 1 {
		t.Errorf("%d calls, %v", calls, err)
	}
	if err := l.try(func() error { return failed }); err != failed {
		t.Errorf("the error of a call became %v", err)
	}
	if err := l.do(func() { calls++ }); err != ErrClosed || calls != 1 {
		t.Errorf("after the end: %d calls, %v", calls, err)
	}
}

func TestIgnoredErrorsAreInTheDebugLog(t *testing.T) {
	l := idleLoop(t)
	log := assert.LogOf(&l.log, slog.LevelDebug)
	l.ignore(nil)
	l.ignore(assert.ErrTest)
	log.Want(t, assert.ErrTest.Error())
}

func TestWatchYieldsNothingAfterItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var got []int
	watch(ctx, newEnv(nil), nil, func() []int { return []int{1, 2} }, func(i int) bool {
		got = append(got, i)
		cancel()
		return true
	})
	assert.Equal(t, "items", got, []int{1})
}
