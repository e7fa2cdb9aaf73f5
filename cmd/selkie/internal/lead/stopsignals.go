package lead

import (
	"fmt"
	"os"
	"syscall"
	"time"
)

// stopSignals remembers the signals that may have begun a shutdown of the command. Its health check
// is then expected to fail, so a failover must not kill it.
type stopSignals struct {
	// isTerminated says that the command has got SIGTERM or SIGINT. That shutdown has no limit,
	// because a database may be saving, and the sender has a deadline of its own.
	isTerminated bool
	// quitUntil is stopTime after the latest SIGQUIT. That signal stops nginx, but makes a JVM dump
	// its threads and run on.
	quitUntil time.Time
}

// note takes a signal that is passed on to the command. Servers take SIGHUP for a reload.
func (s *stopSignals) note(signal os.Signal) {
	switch signal {
	case syscall.SIGTERM, syscall.SIGINT:
		s.isTerminated = true
	case syscall.SIGQUIT:
		s.quitUntil = time.Now().Add(stopTime)
	}
}

func (s *stopSignals) mayBeStopping() bool { return s.isTerminated || time.Now().Before(s.quitUntil) }

// describeDelay says for how long a failover is held back, and why.
func (s *stopSignals) describeDelay() string {
	if s.isTerminated {
		return "until the command has ended, because it was told to shut down"
	}
	return fmt.Sprintf("until %.0f seconds after SIGQUIT, because the command may be shutting down", stopTime.Seconds())
}
