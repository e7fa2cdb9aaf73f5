//go:build unix

package main

import (
	"bufio"
	"errors"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/internal/dev/agenttest"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
)

// A leadRun is 'selkie lead' with a shell script. Its output is a pipe, which ends when all its
// processes have.
type leadRun struct {
	*agenttest.Process
	t     *testing.T
	agent *grantingAgent
	out   *bufio.Reader
}

func startLead(t *testing.T, script string, configure ...func(*exec.Cmd)) *leadRun {
	t.Helper()
	r, w, err := os.Pipe()
	assert.Must(t, err)
	defer w.Close()
	t.Cleanup(func() { r.Close() })
	assert.Must(t, r.SetReadDeadline(time.Now().Add(clitest.WaitLimit)))
	agent := newGrantingAgent(t)
	c := exec.Command("selkie", "lead", "job", "--admin", agent.url, "--", "sh", "-c", script)
	c.Stdout, c.SysProcAttr = w, &syscall.SysProcAttr{Setsid: true} // away from the developer's terminal
	for _, f := range configure {
		f(c)
	}
	return &leadRun{agenttest.Start(t, "lead", c), t, agent, bufio.NewReader(r)}
}

func (r *leadRun) wantLine(want string) {
	r.t.Helper()
	line, err := r.out.ReadString('\n')
	assert.Must(r.t, err)
	assert.Equal(r.t, "output", line, want+"\n")
}

// wantEnd waits until all processes are gone.
func (r *leadRun) wantEnd(state string, releases int32) {
	r.t.Helper()
	rest, err := io.ReadAll(r.out)
	assert.Must(r.t, err)
	assert.Equal(r.t, "further output", string(rest), "")
	assert.Equal(r.t, "state", r.Wait().String(), state)
	assert.Equal(r.t, "releases", r.agent.released.Load(), releases)
}

func TestLeadPassesOnStreamsTokenAndStatus(t *testing.T) {
	t.Parallel()
	third, err := os.Open(clitest.PrivateFile(t, "third", []byte("three\n")))
	assert.Must(t, err)
	defer third.Close()
	r := startLead(t, "echo $SELKIE_LEASE_TOKEN; cat; cat <&3; echo oops >&2; exit 2", func(c *exec.Cmd) {
		c.Stdin, c.ExtraFiles = strings.NewReader("input\n"), []*os.File{third}
	})
	r.wantLine("7")
	r.wantLine("input")
	r.wantLine("three")
	r.wantEnd("exit status 2", 1)
	assert.Equal(t, "standard error", r.Output(), "oops\n")
}

func TestLeadForwardsSignalsAndKeepsTheLease(t *testing.T) {
	t.Parallel()
	r := startLead(t, `for s in INT TERM QUIT USR1; do trap "echo $s" $s; done; echo ready
		(trap '' INT TERM QUIT USR1; echo ready; exec sleep 600) & while :; do wait; done`)
	r.wantLine("ready")
	r.wantLine("ready")
	for name, s := range map[string]syscall.Signal{"INT": syscall.SIGINT, "TERM": syscall.SIGTERM, "QUIT": syscall.SIGQUIT, "USR1": syscall.SIGUSR1} {
		r.Signal(s)
		r.wantLine(name)
	}
	assert.Equal(t, "releases", r.agent.released.Load(), 0)
	r.Signal(syscall.SIGUSR2)
	assert.Equal(t, "exit code", r.Wait().ExitCode(), 128+int(syscall.SIGUSR2))
	assert.Equal(t, "releases", r.agent.released.Load(), 1)
}

func TestLeadDiesOfSIGINTIfItsCommandDoes(t *testing.T) {
	t.Parallel()
	startLead(t, "kill -INT $$").wantEnd("signal: interrupt", 1)
}

// descendants is a script that starts processes, and prints "ready". Where the watchdog can find
// it, one of them leaves the process group.
func descendants() string {
	if runtime.GOOS == "linux" {
		return "sleep 600 & setsid sh -c 'sleep 600 & echo ready; wait' &"
	}
	return "sleep 600 & echo ready;"
}

func TestCommandAndItsChildrenDieWithTheClient(t *testing.T) {
	t.Parallel()
	r := startLead(t, "trap '' TERM; "+descendants()+" wait")
	r.wantLine("ready")
	assert.Must(t, syscall.Kill(-r.Cmd.Process.Pid, syscall.SIGKILL))
	r.wantEnd("signal: killed", 0)
}

func TestCommandAndItsChildrenDieWithTheWatchdog(t *testing.T) {
	t.Parallel()
	r := startLead(t, `trap 'sleep 600 & kill -KILL $PPID' USR1; echo ready; while :; do sleep 0.01; done`)
	r.wantLine("ready")
	r.Signal(syscall.SIGUSR1) // the watchdog forwards it after it has named the process group to the client
	r.wantEnd("exit status 1", 0)
}

func TestLeadEndsWhatItsCommandLeavesBehind(t *testing.T) {
	t.Parallel()
	long.Only(t)
	input, feed, err := os.Pipe()
	assert.Must(t, err)
	defer input.Close()
	r := startLead(t, descendants()+" cat", func(c *exec.Cmd) { c.Stdin = input })
	r.wantLine("ready")
	feed.Close()
	r.wantEnd("exit status 0", 1)
}

func TestLeadReleasesTheLeaseOfACommandThatDoesNotStart(t *testing.T) {
	t.Parallel()
	program := clitest.PrivateFile(t, "program", []byte("no program"))
	if code, _, said := command(nil, "lead", "job", "--", program); code != exit.CannotRun {
		t.Errorf("without permission: exit code %d and %q", code, said)
	}
	clitest.Chmod(t, program, 0o700)
	r := startLead(t, "", func(c *exec.Cmd) { c.Args = append(c.Args[:len(c.Args)-3], program) })
	r.wantEnd("exit status 126", 1)
	if !strings.Contains(r.Output(), "cannot run") {
		t.Errorf("it said %q", r.Output())
	}
}

func TestWaitingLeadEndsQuietlyOnSIGQUIT(t *testing.T) {
	t.Parallel()
	if signal.Ignored(syscall.SIGQUIT) {
		signal.Notify(make(chan os.Signal, 1), syscall.SIGQUIT) // A shell ignores it for background jobs, and children inherit that.
	}
	agent := newGrantingAgent(t)
	agent.isHeld.Store(true)
	waiting := agenttest.Start(t, "lead", exec.Command("selkie", "lead", "job", "--admin", agent.url, "--", "true"))
	waiting.Await(clitest.WaitLimit, func() error {
		if !strings.Contains(waiting.Output(), "waiting for the lease") {
			return errors.New("it does not wait yet")
		}
		return nil
	})
	waiting.Signal(syscall.SIGQUIT)
	assert.Equal(t, "the exit code", waiting.Wait().ExitCode(), exit.Interrupted)
	assert.Equal(t, "the lines of output", strings.Count(waiting.Output(), "\n"), 1)
}
