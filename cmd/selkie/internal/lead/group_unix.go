//go:build unix

package lead

import (
	"errors"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// A group is the process group of a command, together with the orphans that the watchdog has
// adopted from it.
type group struct {
	id       int
	terminal *terminal
	exit     chan outcome
	empty    chan struct{}

	terminated map[int]bool // the arguments of kill(2) that have got SIGTERM
}

// startGroup starts a command as the leader of a new process group.
func startGroup(command, env []string, t *terminal) (*group, error) {
	c := exec.Command(command[0], command[1:]...)
	c.Env = env
	c.Stdin = os.Stdin
	c.Stdout = os.Stdout
	c.Stderr = os.Stderr
	c.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if t.isWanted() {
		c.SysProcAttr.Foreground = true
		c.SysProcAttr.Ctty = t.fd
	}
	bindToWatchdog(c.SysProcAttr)
	err := c.Start()
	// The watchdog passes the terminal on from the background. Had it ignored the signal earlier,
	// so would the command.
	signal.Ignore(syscall.SIGTTOU)
	if err != nil {
		if c.SysProcAttr.Foreground {
			t.giveTo(t.client)
		}
		return nil, err
	}
	g := &group{id: c.Process.Pid, terminal: t, exit: make(chan outcome, 1), empty: make(chan struct{}), terminated: make(map[int]bool)}
	go g.reap()
	return g, nil
}

// reap waits for all children of the watchdog, and then for the rest of the process group.
func (g *group) reap() {
	defer close(g.empty)
	for {
		var status syscall.WaitStatus
		pid, err := syscall.Wait4(-1, &status, syscall.WUNTRACED, nil)
		if err != nil && !errors.Is(err, syscall.EINTR) {
			break // there are no children
		}
		switch {
		case pid != g.id:
		case status.Exited():
			g.exit <- outcome{Status: status.ExitStatus()}
		case status.Signaled():
			g.exit <- outcome{Status: 128 + int(status.Signal()), Interrupted: status.Signal() == syscall.SIGINT}
		default:
			g.terminal.stopped(g.id, status.StopSignal())
		}
	}
	for unix.Kill(-g.id, 0) == nil {
		time.Sleep(killPause)
	}
}

func (g *group) exited() <-chan outcome { return g.exit }
func (g *group) gone() <-chan struct{}  { return g.empty }

func (g *group) signal(s syscall.Signal) {
	switch s {
	case syscall.SIGCONT:
		if g.terminal.isWanted() {
			g.terminal.giveTo(g.id)
		}
	case syscall.SIGTERM:
		g.terminated[-g.id] = true
		fallthrough
	case syscall.SIGINT, syscall.SIGHUP, syscall.SIGQUIT:
		wakeWith(-g.id, s)
		return
	}
	_ = unix.Kill(-g.id, s) // it may have ended
}

func (g *group) terminate() {
	for _, target := range g.targets() {
		if !g.terminated[target] {
			g.terminated[target] = true
			wakeWith(target, syscall.SIGTERM)
		}
	}
}

func (g *group) kill() {
	_ = unix.Kill(-g.id, unix.SIGKILL) // first, because the search for others takes time
	for _, target := range g.targets() {
		_ = unix.Kill(target, unix.SIGKILL) // it may have ended
	}
}

// targets returns the arguments of kill(2) for the process group, and for the children outside of
// it.
func (g *group) targets() []int {
	targets := []int{-g.id}
	for _, pid := range children() {
		if processGroup(pid) != g.id {
			targets = append(targets, pid)
		}
	}
	return targets
}

// wakeWith sends a signal, and resumes stopped processes so that they can act on it. They may have
// ended already.
func wakeWith(target int, s syscall.Signal) {
	_ = unix.Kill(target, s)
	_ = unix.Kill(target, unix.SIGCONT)
}
