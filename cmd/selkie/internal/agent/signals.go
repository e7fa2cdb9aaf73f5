package agent

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/shell"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/logqueue"
)

// signals are the signals for an agent. After the first signal to end, the process exits within a
// limited time, even if something hangs. After the second one it exits at once. With --drain-time,
// the time limit starts after the drain, and an extra signal cuts the drain short.
type signals struct {
	end       chan struct{}      // end is closed at the first signal to end, or after the drain that follows it.
	drain     chan time.Duration // drain gets the drain time at the first signal, unless that is zero.
	reload    chan os.Signal
	dump      chan os.Signal
	limit     atomic.Int64 // limit is the longest time between the close of end and the exit.
	drainTime atomic.Int64
	isRestart atomic.Bool // The signal asked for a restart, which needs no drain.
}

// askForSignals handles signals from now on. ctx ends with the first signal to end.
func askForSignals(ctx context.Context) *signals {
	s := &signals{end: make(chan struct{}), drain: make(chan time.Duration, 1), reload: make(chan os.Signal, 1), dump: make(chan os.Signal, 1)}
	s.allow(0)
	shell.ReapOrphans()
	hangup, restart := make(chan os.Signal, 1), make(chan os.Signal, 1)
	notifyMore(hangup, restart, s.reload, s.dump)
	// The first signal ends ctx, and with it the program's own handler. Without another one, a signal
	// that follows at once would kill the process, and leave the handlers' commands running.
	signal.Notify(make(chan os.Signal, 1), os.Interrupt, syscall.SIGTERM)
	go func() {
		select {
		case <-ctx.Done():
		case <-hangup:
		case <-restart:
			s.isRestart.Store(true)
		}
		again := make(chan os.Signal, 1)
		signal.Notify(again, os.Interrupt, syscall.SIGTERM)
		if wait := time.Duration(s.drainTime.Load()); wait > 0 && !s.isRestart.Load() {
			s.drain <- wait
			select {
			case <-time.After(wait):
			case <-again:
			}
		}
		close(s.end)
		s.mustEnd()
		<-again
		quit(exit.Interrupted)
	}()
	return s
}

// allow sets the longest time for leaving the cluster.
func (s *signals) allow(leave time.Duration) { s.limit.Store(int64(leave + api.EndTime)) }

// drainFor sets the drain time. It does not change a drain that has begun.
func (s *signals) drainFor(wait time.Duration) { s.drainTime.Store(int64(wait)) }

// mustEnd makes the process exit when its time is over.
func (s *signals) mustEnd() {
	limit := time.Duration(s.limit.Load())
	time.AfterFunc(limit, func() {
		var last logqueue.Queue
		last.Add(1, func() error {
			_, err := fmt.Fprintf(os.Stderr, "selkie: stopped by force after %v\n", limit)
			return err
		})
		last.Flush(time.Second / 10)
		quit(exit.Failed)
	})
}

// quit kills the running commands and exits.
func quit(code int) {
	shell.KillAll()
	os.Exit(code)
}
