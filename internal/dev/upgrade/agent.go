package upgrade

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

// An Agent is a member that keeps its address, key file and data directory from one process to the next.
// Only the goroutine of the test may start and stop it. While it runs, any goroutine may call its API.
type Agent struct {
	Name string
	Addr string
	Dir  string // has the files key and log, and the data directory data

	t          *testing.T
	flags      []string
	events     recorder
	generation uint64 // at the latest start
	cmd        *exec.Cmd
	exited     chan struct{}
}

// Start starts a process of a version, and waits until its API answers.
func (a *Agent) Start(v *Version) {
	a.t.Helper()
	if a.running() {
		a.t.Fatalf("%s is running already", a.Name)
	}
	v.prepare(a.t)
	check(a.t, a.spawn(v))
	var self Member
	Eventually(a.t, func() error {
		if !a.running() {
			a.t.Fatalf("%s of %s did not start: %v", a.Name, v.Name, a.cmd.ProcessState)
		}
		return a.Get("/api/v1/self", &self)
	})
	a.Addr, a.generation = self.Addr, self.Generation
	stream, err := a.open(a.t.Context(), "GET", "/api/v1/events", nil)
	check(a.t, err)
	a.events.follow(stream)
}

func (a *Agent) spawn(v *Version) error {
	log, err := os.OpenFile(filepath.Join(a.Dir, "log"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	fmt.Fprintln(log, "== starting", v.Name)
	cmd := exec.Command(v.binary, "agent", "--name", a.Name, "--bind", a.Addr, "--admin", a.Admin(),
		"--key-file", "key", "--data-dir", "data", "--while-input")
	cmd.Args = append(cmd.Args, a.flags...)
	cmd.Dir, cmd.Env, cmd.Stderr = a.Dir, environment(), log
	// The pipe ends the agent if the test is killed.
	if _, err := cmd.StdinPipe(); err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	exited := make(chan struct{})
	a.cmd, a.exited = cmd, exited
	go func() {
		cmd.Wait()
		close(exited)
	}()
	return nil
}

// Stop sends SIGTERM, and waits for the process, which must exit with 0.
func (a *Agent) Stop() {
	a.t.Helper()
	a.end(syscall.SIGTERM)
	if !a.cmd.ProcessState.Success() {
		a.t.Fatalf("%s stopped with %v", a.Name, a.cmd.ProcessState)
	}
}

// Kill sends SIGKILL, and waits for the process.
func (a *Agent) Kill() {
	a.t.Helper()
	a.end(syscall.SIGKILL)
}

// Replace stops the agent, and starts a version in its place.
func (a *Agent) Replace(v *Version) {
	a.t.Helper()
	v.prepare(a.t)
	a.Stop()
	a.Start(v)
}

func (a *Agent) end(signal syscall.Signal) {
	a.t.Helper()
	check(a.t, a.cmd.Process.Signal(signal))
	select {
	case <-a.exited:
		a.events.reading.Wait()
	case <-time.After(patience):
		a.t.Fatalf("%s still runs %v after signal %d", a.Name, patience, signal)
	}
}

func (a *Agent) running() bool {
	select {
	case <-a.exited:
		return false
	default:
		return a.cmd != nil
	}
}

func (a *Agent) cleanUp() {
	if a.running() {
		a.cmd.Process.Kill()
		<-a.exited
	}
	if a.t.Failed() {
		log, err := os.ReadFile(filepath.Join(a.Dir, "log"))
		check(a.t, err)
		a.t.Logf("log of %s at %s:\n%s", a.Name, a.Addr, log)
	}
}
