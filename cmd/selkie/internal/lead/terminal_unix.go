//go:build unix

package lead

import (
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// A terminal is the controlling terminal. The user's shell knows only the client's process group,
// so the watchdog passes the terminal between that group and the command's. The methods of a nil
// terminal do nothing.
type terminal struct {
	fd     int
	client int // its process group
}

// openTerminal returns nil if there is no controlling terminal.
func openTerminal(client int) *terminal {
	if client <= 0 {
		return nil // the group began outside of this container
	}
	fd, err := unix.Open("/dev/tty", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil
	}
	return &terminal{fd, client}
}

// foreground returns the process group that has a terminal, or 0 if it is not our controlling
// terminal.
func foreground(fd int) int {
	group, err := unix.IoctlGetInt(fd, unix.TIOCGPGRP)
	if err != nil {
		return 0
	}
	return group
}

// isWanted reports whether the command should get the terminal without asking. In a pipeline or
// with redirected input it should not, because other processes of the client's group may be using
// the terminal.
func (t *terminal) isWanted() bool {
	return t != nil && foreground(syscall.Stdin) == t.client && foreground(syscall.Stdout) == t.client
}

func (t *terminal) giveTo(group int) {
	_ = unix.IoctlSetPointerInt(t.fd, unix.TIOCSPGRP, group) // the terminal or the group may be gone
}

// takeFrom returns the terminal to the client if a group has it, and reports whether it did.
func (t *terminal) takeFrom(group int) bool {
	if t == nil || foreground(t.fd) != group {
		return false
	}
	t.giveTo(t.client)
	return true
}

// stopped handles a command that a signal has stopped. If the terminal is the cause, the client's
// group stops too, so that the shell sees one job that it can resume.
func (t *terminal) stopped(group int, by syscall.Signal) {
	if t == nil {
		return
	}
	needsTerminal := by == syscall.SIGTTIN || by == syscall.SIGTTOU
	switch owner := foreground(t.fd); {
	case needsTerminal && owner == t.client, owner == group && !t.hasShell():
		t.giveTo(group)
		_ = unix.Kill(-group, unix.SIGCONT) // it may have ended
	case (needsTerminal || owner == group) && t.hasShell():
		t.takeFrom(group)
		_ = unix.Kill(-t.client, unix.SIGTSTP) // it may have ended
	}
}

// hasShell reports whether the client is a job of a shell. Otherwise nobody could resume it, as
// under "ssh -t".
func (t *terminal) hasShell() bool {
	session, err := unix.Getsid(os.Getpid())
	return err == nil && session != t.client && t.client != 1 // to kill(2), group 1 means all processes
}
