package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/internal/dev/agenttest"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/netns"
)

var (
	part        = agenttest.Part
	programPath = agenttest.ProgramPath
)

// eventually fails the test unless wrong returns nil in time.
func eventually(t testing.TB, wrong func() error) {
	t.Helper()
	agenttest.Eventually(t, clitest.WaitLimit/2, wrong)
}

// A daemon is a process that runs beside the test.
type daemon struct {
	*agenttest.Process
	t testing.TB
}

// await waits until the output matches a pattern.
func (d *daemon) await(pattern string) {
	d.t.Helper()
	d.AwaitMatch(pattern)
}

// serves waits until an agent has printed its address.
func (d *daemon) serves() { d.await(`^\S+:\d+$`) }

// end sends a signal, and returns how the process has ended.
func (d *daemon) end(s syscall.Signal) syscall.WaitStatus {
	d.t.Helper()
	d.Signal(s)
	return d.Wait().Sys().(syscall.WaitStatus)
}

// A netCluster runs three agents, each in a network namespace of its own, with one working
// directory.
type netCluster struct {
	t       *testing.T
	network *netns.Network
	dir     string
	env     []string // of the agents
	agents  [3]*daemon
}

func (c *netCluster) admin(i int) agenttest.Socket {
	return agenttest.Socket(filepath.Join(c.dir, fmt.Sprint(i, ".sock")))
}

// command returns a selkie command that uses the admin socket of agent i.
func (c *netCluster) command(i int, line string) *exec.Cmd {
	return c.exec("selkie " + line + " --admin " + c.admin(i).URL())
}

// exec returns a command that runs the test binary with the given command line.
func (c *netCluster) exec(line string) *exec.Cmd {
	self, err := os.Executable() // a test binary is selkie if that is its name
	assert.Must(c.t, err)
	return &exec.Cmd{Path: self, Args: strings.Fields(line), Dir: c.dir, Env: c.env, SysProcAttr: &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}}
}

// launch starts a command in the network of agent i. The test shows its output if it fails.
func (c *netCluster) launch(i int, cmd *exec.Cmd) *daemon {
	c.t.Helper()
	return &daemon{agenttest.StartIn(c.t, fmt.Sprint("machine ", i), cmd, c.network.Ports[i].Do), c.t}
}
