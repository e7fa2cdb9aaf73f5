package lead

import (
	"os"
	"syscall"
	"time"
)

// stopTime is how long a command keeps its lease after a drain has asked it to stop, and how long
// a signal holds a failover back. It is the default of systemd for stopping a service.
const stopTime = 90 * time.Second

// A stopCause is a reason for a command to stop. The causes are in order of precedence: each one
// replaces those before it.
type stopCause int

const (
	notStopping stopCause = iota
	// signalled means SIGTERM, SIGINT or SIGQUIT. A command may survive each of them, as a JVM does
	// SIGQUIT, so they hold a failover back only for stopTime.
	signalled
	// drained means that a drain has asked the command to give way. The lease is renewed for
	// stopTime.
	drained
	// leaseEnding means that the lease is not renewed any more. The command has until its deadline.
	leaseEnding
	// leaseTaken means that the lease was lost before its deadline, so the watchdog may not have
	// known. The command is killed at once.
	leaseTaken
)

// A stopping says since when and why a command is stopping. The zero value says that it is not.
type stopping struct {
	cause stopCause
	since time.Time
	lost  error // lost says why the lease is lost for good. Only leaseEnding and leaseTaken have it.
}

// noteSignal takes a signal that the command gets. Servers take SIGHUP for a reload.
func (s *stopping) noteSignal(signal os.Signal) {
	switch signal {
	case syscall.SIGTERM, syscall.SIGINT, syscall.SIGQUIT:
		s.begin(signalled, nil)
	}
}

// noteDrain takes the request of a drain to give way.
func (s *stopping) noteDrain() { s.begin(drained, nil) }

// noteEnding takes the reason why the lease is not renewed any more.
func (s *stopping) noteEnding(why error) { s.begin(leaseEnding, why) }

// noteTaken takes the reason why the lease was lost before its deadline.
func (s *stopping) noteTaken(why error) { s.begin(leaseTaken, why) }

// begin records a cause if it takes precedence. The first loss of the lease is final. Only a signal
// counts again when it is repeated, because the command may have survived the earlier one.
func (s *stopping) begin(cause stopCause, lost error) {
	if s.isLost() {
		return
	}
	if cause > s.cause || cause == signalled && s.cause == signalled {
		*s = stopping{cause: cause, since: time.Now(), lost: lost}
	}
}

// isLost reports whether the lease is lost for good.
func (s *stopping) isLost() bool { return s.cause >= leaseEnding }

// isDrainOverdue reports whether the command has used up the time that a drain gives it.
func (s *stopping) isDrainOverdue() bool {
	return s.cause == drained && time.Since(s.since) >= stopTime
}

// holdsFailoverBack reports whether the command may be shutting down. Its health check is then
// expected to fail, so a failover must not kill it.
func (s *stopping) holdsFailoverBack() bool {
	if s.cause == signalled {
		return time.Since(s.since) < stopTime
	}
	return s.cause == drained
}
