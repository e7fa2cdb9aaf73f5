package lead

import (
	"os"
	"os/signal"
	"syscall"
)

// A watchdog is a goroutine on Windows, where the system kills the command when the client dies.
type watchdog struct {
	orders chan order
	end    chan outcome
	done   chan struct{}
}

func startWatchdog(command []string) (*watchdog, error) { //nolint:unparam // it can fail on Unix
	w := &watchdog{orders: make(chan order), end: make(chan outcome, 1), done: make(chan struct{})}
	go func() {
		defer close(w.done)
		w.end <- supervise(command[0], func(env []string) (family, error) { return startJob(command, env) }, w.orders)
	}()
	return w, nil
}

func (w *watchdog) send(o order) {
	select {
	case w.orders <- o:
	case <-w.done:
	}
}

func (w *watchdog) ended() <-chan outcome { return w.end }
func (w *watchdog) close()                { close(w.orders) }

// Watchdog is not used on Windows.
func Watchdog([]string) error { return errNotForUsers }

// notifyOfForwarded keeps the client alive after Ctrl-C, which the console sends to the command
// too.
func notifyOfForwarded(c chan<- os.Signal) { signal.Notify(c, os.Interrupt, syscall.SIGTERM) }

func interrupt(bool) {}

func reapOrphans() {}
