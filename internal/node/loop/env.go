package loop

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

// ErrClosed is the error of calls to a node that was closed.
var ErrClosed = errors.New("selkie: node is closed")

// An Env is what all parts of a node share: its lifetime, its clock, its log, and a way to run
// functions on the event loop. It holds no protocol state. Parts wait for answers, lookups and the
// disk on goroutines of their own, and hand the results to the loop.
type Env struct {
	log     *slog.Logger
	started time.Time
	calls   chan Call
	waiters []*waiter // Only the loop may use waiters.
	pauses  pauses

	ctx     context.Context // until the node is closed
	end     context.CancelFunc
	stopped chan struct{}  // closed when the loop has ended
	workers sync.WaitGroup // all goroutines of the node
}

func newEnv(log *slog.Logger) *Env {
	e := &Env{log: log, started: time.Now(), calls: make(chan Call), stopped: make(chan struct{})}
	e.ctx, e.end = context.WithCancel(context.Background())
	return e
}

// Log returns the node's logger, which never blocks.
func (e *Env) Log() *slog.Logger { return e.log }

// Started returns when the node started.
func (e *Env) Started() time.Time { return e.started }

// Context returns a context that ends when the node begins to close.
func (e *Env) Context() context.Context { return e.ctx }

// Cancel ends the node's context, which tells the loop and all other goroutines to stop.
func (e *Env) Cancel() { e.end() }

// Stopped returns a channel that is closed when the loop has ended.
func (e *Env) Stopped() <-chan struct{} { return e.stopped }

// MarkStopped makes all further calls fail with [ErrClosed]. The loop calls it once, as its last
// step.
func (e *Env) MarkStopped() { close(e.stopped) }

// Go runs f on a new goroutine of the node.
func (e *Env) Go(f func()) { e.workers.Go(f) }

// Wait returns when all goroutines of the node have ended.
func (e *Env) Wait() { e.workers.Wait() }

// Calls returns the channel on which the loop receives the functions that it has to run.
func (e *Env) Calls() <-chan Call { return e.calls }

// A Call is a function that the loop runs.
type Call struct {
	f       func()
	done    chan struct{} // closed when the effects of f can be seen
	isQuiet bool
}

// Run runs the function and then flush, which makes its effects visible. Only then does the caller
// go on. It reports whether the call may have caused work for the loop.
func (c Call) Run(flush func()) bool {
	if c.f(); !c.isQuiet {
		flush()
	}
	close(c.done)
	return !c.isQuiet
}

// Never is later than anything that is due.
const Never = swim.Instant(math.MaxInt64)

// ClockStart is the time of the clock when the node starts. It is not 0, because that instant means
// never.
const ClockStart = swim.Instant(time.Second)

// Clock returns the current time on the monotonic clock that the protocol core uses.
func (e *Env) Clock() swim.Instant { return ClockStart.Add(time.Since(e.started)) }

// TimeOf returns the time at which the clock shows an instant.
func (e *Env) TimeOf(at swim.Instant) time.Time { return e.started.Add(at.Sub(ClockStart)) }

// Do runs f on the loop, and returns when its effects can be seen.
func (e *Env) Do(f func()) error { return e.do(f, false) }

func (e *Env) do(f func(), isQuiet bool) error {
	c := Call{f, make(chan struct{}), isQuiet}
	select {
	case e.calls <- c:
		<-c.done
		return nil
	case <-e.stopped:
		return ErrClosed
	}
}

// DoIfOpen runs f on the loop like Do, and does nothing if the node is closed.
func (e *Env) DoIfOpen(f func()) { _ = e.Do(f) }

// Ask runs f on the loop like Do, and returns its result. That is zero if the node is closed.
func (e *Env) Ask[T any](f func() T) (result T) {
	e.DoIfOpen(func() { result = f() })
	return result
}

// DoErr runs f on the loop, and returns the error of f or [ErrClosed].
func (e *Env) DoErr(f func() error) error { return e.doErr(f, false) }

// DoQuietly is like DoErr, but saves a loop iteration. f may send a message, but must not change
// the core or imminent deadlines.
func (e *Env) DoQuietly(f func() error) error { return e.doErr(f, true) }

func (e *Env) doErr(f func() error, isQuiet bool) error {
	var failed error
	if err := e.do(func() { failed = f() }, isQuiet); err != nil {
		return err
	}
	return failed
}

// LogDropped logs a non-nil error at debug level. The protocol core counts its own errors.
func (e *Env) LogDropped(err error) {
	if err != nil && e.log.Enabled(e.ctx, slog.LevelDebug) {
		e.log.Debug("ignored", "reason", err)
	}
}

// Violation returns the error of a check method for a broken invariant.
func Violation(format string, args ...any) error {
	return fmt.Errorf("selkie: broken invariant: "+format, args...)
}

// UntilClosed returns a context that also ends with the node.
func (e *Env) UntilClosed(ctx context.Context) (context.Context, func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	stop := context.AfterFunc(e.ctx, func() { cancel(ErrClosed) })
	return ctx, func() {
		stop()
		cancel(nil)
	}
}
