// Package lead runs a command while it holds a lease, for "selkie lead".
//
// Two parts work together. The client gets the lease from an agent and renews it. With each renewal
// it sends a new deadline to the watchdog, which runs the command and kills it if no later deadline
// arrives. On Unix the watchdog is a process of its own, so the command ends in time even if the
// client is killed or frozen.
package lead

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"syscall"
	"time"

	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
)

// TokenVariable is the environment variable that gives the command its fencing token.
const TokenVariable = "SELKIE_LEASE_TOKEN"

// WatchdogCommand is the hidden command of this program that must call [Watchdog].
const WatchdogCommand = "lead-watchdog"

// CanAskToStop says whether this system has a signal that asks a command to stop.
const CanAskToStop = runtime.GOOS != "windows"

// Options say how long Run waits for a lease and holds it. The zero value waits without a limit.
type Options struct {
	Try     bool          // give up after the first answer
	Timeout time.Duration // give up after this time, unless it is zero
	Hold    time.Duration // keep the lease this long from the start of the command, even if that ends earlier
	Quiet   bool          // do not say that another holder has the lease
}

// Run waits for a lease, runs a command with the standard streams of this process, and releases the
// lease. The context only limits the wait: after it, signals are forwarded to the command. Messages
// for people go to say.
//
// If the command fails, the error is an [*exit.Error] with its status.
func Run(ctx context.Context, lease Lease, command []string, options Options, say func(format string, args ...any)) error {
	// A mistake should not come to light only at a takeover, which may be months away.
	if _, err := exec.LookPath(command[0]); err != nil {
		return cannotRun(command[0], err)
	}
	ctx, stop := untilQuit(ctx)
	defer stop()
	reapOrphans()
	dog, err := startWatchdog(command)
	if err != nil {
		return fmt.Errorf("cannot start the watchdog: %w", err)
	}
	defer dog.close()
	t := &tenure{lease: lease, options: options, say: say}
	if err := t.acquire(ctx); err != nil {
		return err
	}
	signals := make(chan os.Signal, 8)
	notifyOfForwarded(signals)
	defer signal.Stop(signals)
	if ctx.Err() != nil {
		_ = t.release() // the lease expires anyway
		return context.Cause(ctx)
	}
	end, err := t.hold(dog, signals)
	if end.Interrupted && !errors.Is(err, errLost) {
		interrupt(end.HadTerminal)
	}
	return err
}

// untilQuit returns a context that SIGQUIT ends, as SIGTERM does. That is how the units of nginx
// and others stop a standby.
func untilQuit(ctx context.Context) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	quit := make(chan os.Signal, 1)
	if !signal.Ignored(syscall.SIGQUIT) {
		signal.Notify(quit, syscall.SIGQUIT)
	}
	go func() {
		select {
		case <-quit:
			cancel(exit.Errorf(exit.Interrupted, "%w", exit.ErrSaid))
		case <-ctx.Done():
		}
	}()
	return ctx, func() {
		cancel(nil)
		signal.Stop(quit)
	}
}

// cannotRun returns the error for a command that does not start, with the exit code that a shell
// would use.
func cannotRun(name string, err error) error {
	if wrapper, ok := errors.AsType[*exec.Error](err); ok {
		err = wrapper.Err
	}
	if wrapper, ok := errors.AsType[*fs.PathError](err); ok {
		err = wrapper.Err
	}
	code := exit.CannotRun
	if errors.Is(err, exec.ErrNotFound) || errors.Is(err, fs.ErrNotExist) {
		code = exit.NotFound
	}
	return exit.Errorf(code, "cannot run %q: %w", name, err)
}

var errNotForUsers = exit.Errorf(exit.Usage, "only 'selkie lead' may run %s", WatchdogCommand)
