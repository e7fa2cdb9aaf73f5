package releases

import (
	"os/exec"
	"syscall"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/agenttest"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

// An Agent is a member that keeps its address, key file and data directory from one process to the
// next. Only the goroutine of the test may start and stop it. While it runs, any goroutine may call
// its API.
type Agent struct {
	Name string
	Addr string
	Dir  string // has the file key and the data directory data

	t          *testing.T
	flags      []string
	env        []string           // These variables are added to the environment.
	isKeyless  bool               // If set, the agent does not get the key file.
	stateHome  string             // If set, the default directory in it replaces the data directory.
	inNetwork  func(start func()) // calls start in the agent's network namespace
	events     recorder
	generation uint64             // at the latest start
	process    *agenttest.Process // the latest one
}

// Start starts a process of a version, and waits until its API answers.
func (a *Agent) Start(v *Version) {
	a.t.Helper()
	if a.running() {
		a.t.Fatalf("%s is running already", a.Name)
	}
	v.prepare(a.t)
	cmd := exec.Command(v.binary, "agent", "--name", a.Name, "--bind", a.Addr, "--admin", a.Admin(),
		"--while-input")
	cmd.Dir, cmd.Env = a.Dir, append(environment(), a.env...)
	if !a.isKeyless {
		cmd.Args = append(cmd.Args, "--key-file", "key")
	}
	if a.stateHome == "" {
		cmd.Args = append(cmd.Args, "--data-dir", "data")
	} else {
		cmd.Env = append(cmd.Env, "XDG_STATE_HOME="+a.stateHome)
	}
	cmd.Args = append(cmd.Args, a.flags...)
	// The pipe ends the agent if the test is killed.
	_, err := cmd.StdinPipe()
	assert.Must(a.t, err)
	a.process = agenttest.StartIn(a.t, a.Name+" of "+v.Name, cmd, a.inNetwork)
	var self Member
	a.process.Await(patience, func() error { return a.Get("/api/v1/self", &self) })
	a.Addr, a.generation = self.Addr, self.Generation
	stream, err := a.socket().Open(a.t.Context(), "GET", "/api/v1/events", nil)
	assert.Must(a.t, err)
	a.events.follow(stream)
}

// Stop sends SIGTERM, and waits for the process, which must exit with 0.
func (a *Agent) Stop() {
	a.t.Helper()
	a.process.Stop()
	a.events.reading.Wait()
}

// Kill sends SIGKILL, and waits for the process.
func (a *Agent) Kill() {
	a.t.Helper()
	a.process.Signal(syscall.SIGKILL)
	a.process.Wait()
	a.events.reading.Wait()
}

// Replace stops the agent, and starts a version in its place.
func (a *Agent) Replace(v *Version) {
	a.t.Helper()
	v.prepare(a.t)
	a.Stop()
	a.Start(v)
}

func (a *Agent) running() bool { return a.process != nil && a.process.Running() }
