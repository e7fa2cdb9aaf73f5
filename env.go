package selkie

import (
	"context"
	crand "crypto/rand"
	"fmt"
	"log/slog"
	"math"
	"sync"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// An env is what all parts of a node share: its life, its clock, its log, and the way onto the goroutine of
// the loop. It has nothing of the protocol. Parts wait for answers, lookups and the disk on goroutines of
// their own, and hand the results to the loop.
type env struct {
	log     *slog.Logger // never waits
	started time.Time

	calls   chan call
	ctx     context.Context // until the node is closed
	end     context.CancelFunc
	stopped chan struct{}  // closed when the loop has ended
	workers sync.WaitGroup // all goroutines of the node
}

func newEnv(log *slog.Logger) *env {
	e := &env{log: log, started: time.Now(), calls: make(chan call), stopped: make(chan struct{})}
	e.ctx, e.end = context.WithCancel(context.Background())
	return e
}

// A call is a function that the loop runs.
type call struct {
	f    func()
	done chan struct{} // closed when the effects of f can be seen
}

// never is later than anything that is due.
const never = swim.Instant(math.MaxInt64)

// clockStart is the time of the clock when the node starts. It is not 0, because that instant means never.
const clockStart = swim.Instant(time.Second)

// clock returns the time for the core.
func (e *env) clock() swim.Instant { return clockStart.Add(time.Since(e.started)) }

// timeOf converts an instant of the core, given the current time of both clocks. Zero stays zero.
func timeOf(at swim.Instant, now time.Time, clock swim.Instant) time.Time {
	if at == 0 {
		return time.Time{}
	}
	return now.Add(at.Sub(clock))
}

// do runs f on the loop, and returns when its effects can be seen.
func (e *env) do(f func()) error {
	c := call{f, make(chan struct{})}
	select {
	case e.calls <- c:
		<-c.done
		return nil
	case <-e.stopped:
		return ErrClosed
	}
}

// report is do for the result of a worker. A closed node does not need the result.
func (e *env) report(f func()) { _ = e.do(f) }

// try is do for a function that may fail.
func (e *env) try(f func() error) error {
	var failed error
	if err := e.do(func() { failed = f() }); err != nil {
		return err
	}
	return failed
}

// ignore logs an error of the core, which has counted it.
func (e *env) ignore(err error) {
	if err != nil && e.log.Enabled(e.ctx, slog.LevelDebug) {
		e.log.Debug("ignored", "reason", err)
	}
}

// signal wakes the reader of a channel with room for one signal, now or when it reads next.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default: // there is a signal already
	}
}

// watch yields the items that take returns after each signal. It ends with ctx, or with the last items
// of a closed node.
func watch[T any](ctx context.Context, e *env, wake <-chan struct{}, take func() []T, yield func(T) bool) {
	for open := true; ; {
		for _, item := range take() {
			if ctx.Err() != nil || !yield(item) {
				return
			}
		}
		if !open {
			return
		}
		select {
		case <-wake:
		case <-ctx.Done():
			return
		case <-e.stopped:
			open = false
		}
	}
}

// violation returns the error of a check method for a broken invariant.
func violation(format string, args ...any) error {
	return fmt.Errorf("selkie: broken invariant: "+format, args...)
}

func random(b []byte) { crand.Read(b) } // never fails

// untilClosed returns a context that also ends with the node.
func (e *env) untilClosed(ctx context.Context) (context.Context, func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	stop := context.AfterFunc(e.ctx, func() { cancel(ErrClosed) })
	return ctx, func() {
		stop()
		cancel(nil)
	}
}
