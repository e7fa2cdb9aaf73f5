package selkie

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"sync"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// errClosed is the error of calls to a node that was closed.
var errClosed = errors.New("selkie: node is closed")

// An env is what all parts of a node share: its lifetime, its clock, its log, and the way onto the goroutine of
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

// Log returns the node's logger, which never blocks.
func (e *env) Log() *slog.Logger { return e.log }

// Started returns when the node started.
func (e *env) Started() time.Time { return e.started }

// Context returns a context that ends when the node begins to close.
func (e *env) Context() context.Context { return e.ctx }

// Cancel ends the node's context, which tells the loop and all other goroutines to stop.
func (e *env) Cancel() { e.end() }

// Stopped returns a channel that is closed when the loop has ended.
func (e *env) Stopped() <-chan struct{} { return e.stopped }

// MarkStopped makes all further calls fail with [ErrClosed]. The loop calls it once, as its last step.
func (e *env) MarkStopped() { close(e.stopped) }

// Go runs f on a new goroutine of the node.
func (e *env) Go(f func()) { e.workers.Go(f) }

// Wait returns when all goroutines of the node have ended.
func (e *env) Wait() { e.workers.Wait() }

// Calls returns the channel on which the loop receives the functions that it has to run.
func (e *env) Calls() <-chan call { return e.calls }

// A call is a function that the loop runs.
type call struct {
	f    func()
	done chan struct{} // closed when the effects of f can be seen
}

// Run runs the function and then flush, which makes its effects visible. Only then does the caller go on.
func (c call) Run(flush func()) {
	c.f()
	flush()
	close(c.done)
}

// never is later than anything that is due.
const never = swim.Instant(math.MaxInt64)

// clockStart is the time of the clock when the node starts. It is not 0, because that instant means never.
const clockStart = swim.Instant(time.Second)

// Clock returns the time for the core.
func (e *env) Clock() swim.Instant { return clockStart.Add(time.Since(e.started)) }

// Do runs f on the loop, and returns when its effects can be seen.
func (e *env) Do(f func()) error {
	c := call{f, make(chan struct{})}
	select {
	case e.calls <- c:
		<-c.done
		return nil
	case <-e.stopped:
		return errClosed
	}
}

// DoIfOpen is do for the result of a worker. A closed node does not need the result.
func (e *env) DoIfOpen(f func()) { _ = e.Do(f) }

// DoErr is do for a function that may fail.
func (e *env) DoErr(f func() error) error {
	var failed error
	if err := e.Do(func() { failed = f() }); err != nil {
		return err
	}
	return failed
}

// LogDropped logs an error of the core, which has counted it.
func (e *env) LogDropped(err error) {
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

// violation returns the error of a check method for a broken invariant.
func violation(format string, args ...any) error {
	return fmt.Errorf("selkie: broken invariant: "+format, args...)
}

// UntilClosed returns a context that also ends with the node.
func (e *env) UntilClosed(ctx context.Context) (context.Context, func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	stop := context.AfterFunc(e.ctx, func() { cancel(errClosed) })
	return ctx, func() {
		stop()
		cancel(nil)
	}
}
