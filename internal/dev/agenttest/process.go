// Package agenttest runs agents as real processes in tests. It starts a command that the test has
// prepared, captures its output, sends it signals and waits for its exit. It also waits for
// conditions and calls an agent's admin API.
//
// The package uses only the standard library, so it works with the agents of any release.
package agenttest

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// timeout limits the waits for which the caller gives no limit. It is long enough for a busy
// machine.
const timeout = time.Minute

// Eventually polls a condition until it returns nil. If that takes longer than the limit, it fails
// the test with the last error.
func Eventually(t testing.TB, limit time.Duration, condition func() error) {
	t.Helper()
	deadline := time.Now().Add(limit)
	for pause := time.Millisecond; ; pause = min(2*pause, 50*time.Millisecond) {
		err := condition()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("after %v: %v", limit, err)
		}
		time.Sleep(pause)
	}
}

// A Process is a command that runs beside a test. Its methods fail the test on an error, so only
// the test's goroutine may call them.
type Process struct {
	Cmd *exec.Cmd // Use Process.Wait instead of Cmd.Wait.

	t      testing.TB
	name   string
	dir    string // holds the files stdout and stderr
	exited chan struct{}
}

// Start starts a command and captures its standard output and error, except where the caller has
// redirected them. When the test ends, the process is killed, and its output is logged under the
// given name if the test has failed. Unless the caller has set XDG_STATE_HOME, each process gets an
// empty state directory, so that an agent leaves no maps in the user's home.
func Start(t testing.TB, name string, cmd *exec.Cmd) *Process {
	t.Helper()
	return StartIn(t, name, cmd, func(start func()) { start() })
}

// StartIn is like Start, but lets the function do choose the thread that starts the command, such
// as one in a network namespace.
func StartIn(t testing.TB, name string, cmd *exec.Cmd, do func(start func())) *Process {
	t.Helper()
	p := &Process{Cmd: cmd, t: t, name: name, dir: t.TempDir(), exited: make(chan struct{})}
	cmd.Env = withStateHome(cmd.Environ(), filepath.Join(p.dir, "state"))
	// Unlike a pipe, a file never blocks the process, and Wait need not wait for children that
	// inherit it.
	for stream, writer := range map[string]*io.Writer{"stdout": &cmd.Stdout, "stderr": &cmd.Stderr} {
		file, err := os.Create(filepath.Join(p.dir, stream))
		p.check(err)
		defer file.Close()
		if *writer == nil {
			*writer = file
		}
	}
	var err error
	do(func() { err = cmd.Start() })
	p.check(err)
	go func() {
		defer close(p.exited)
		cmd.Wait()
	}()
	t.Cleanup(func() {
		p.Kill()
		if t.Failed() {
			t.Logf("%s: %q: %v:\n%s", name, cmd.Args, cmd.ProcessState, p.Output())
		}
	})
	return p
}

// withStateHome replaces the user's state directory in an environment, but not one that the test
// has chosen.
func withStateHome(env []string, dir string) []string {
	const name = "XDG_STATE_HOME"
	if users, isSet := os.LookupEnv(name); isSet {
		env = slices.DeleteFunc(env, func(variable string) bool { return variable == name+"="+users })
	}
	return append([]string{name + "=" + dir}, env...) // The last value of a variable counts.
}

// Stdout returns the standard output that has been captured so far.
func (p *Process) Stdout() string { return p.read("stdout") }

// Output returns the captured standard output, followed by the captured standard error.
func (p *Process) Output() string { return p.read("stdout") + p.read("stderr") }

// Running reports whether the process has not exited yet.
func (p *Process) Running() bool {
	select {
	case <-p.exited:
		return false
	default:
		return true
	}
}

// Await is like Eventually, but fails the test as soon as the process has exited.
func (p *Process) Await(limit time.Duration, condition func() error) {
	p.t.Helper()
	Eventually(p.t, limit, func() error {
		if !p.Running() {
			p.t.Fatalf("%s has exited: %v", p.name, p.Cmd.ProcessState)
		}
		return condition()
	})
}

// AwaitAddr waits up to a minute for the first line of the standard output and returns it. An agent
// prints its address there once it has started.
func (p *Process) AwaitAddr() string {
	p.t.Helper()
	p.Await(timeout, func() error {
		if !strings.Contains(p.Stdout(), "\n") {
			return fmt.Errorf("%s has not printed its address", p.name)
		}
		return nil
	})
	line, _, _ := strings.Cut(p.Stdout(), "\n")
	return strings.TrimSpace(line)
}

// Signal sends a signal to the process, which must still be running.
func (p *Process) Signal(signal os.Signal) {
	p.t.Helper()
	p.check(p.Cmd.Process.Signal(signal))
}

// Wait waits up to a minute for the process to exit and returns its final state.
func (p *Process) Wait() *os.ProcessState {
	p.t.Helper()
	select {
	case <-p.exited:
	case <-time.After(timeout):
		p.t.Fatalf("%s is still running after %v", p.name, timeout)
	}
	return p.Cmd.ProcessState
}

// Stop sends SIGTERM and waits for the process, which must exit with status 0.
func (p *Process) Stop() {
	p.t.Helper()
	p.Signal(syscall.SIGTERM)
	state := p.Wait()
	if !state.Success() {
		p.t.Fatalf("%s stopped with %v", p.name, state)
	}
}

// Kill kills the process if it is still running, and waits for it to exit.
func (p *Process) Kill() {
	p.t.Helper()
	p.Cmd.Process.Kill()
	p.Wait()
}

func (p *Process) read(stream string) string {
	text, err := os.ReadFile(filepath.Join(p.dir, stream))
	p.check(err)
	return string(text)
}

func (p *Process) check(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatalf("%s: %v", p.name, err)
	}
}
