package netns

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"
)

// programVariable is the environment variable that passes a member's settings to its process, as
// JSON.
const programVariable = "SELKIE_NETNS_PROGRAM"

// Main is the TestMain of a package that starts members. In a process of [Namespace.Start] it calls
// run with the program that was given to Start. In any other process it runs the tests.
func Main[P any](m *testing.M, run func(program P) error) {
	text := os.Getenv(programVariable)
	if text == "" {
		os.Exit(m.Run())
	}
	var program P
	err := json.Unmarshal([]byte(text), &program)
	if err == nil {
		err = run(program)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

// A Process is a process of the test binary that runs a member.
type Process struct {
	cmd     *exec.Cmd
	stdin   io.WriteCloser
	reports chan *Report
	done    chan struct{}
}

// Start starts a process of the test binary in the namespace, in which [Main] runs the program. One
// goroutine calls handle with each event that the process prints. The process is killed when the
// thread of the namespace ends, at the latest with the test.
func (n *Namespace) Start(program any, stderr io.Writer, handle func(Line)) (*Process, error) {
	text, err := json.Marshal(program)
	if err != nil {
		return nil, err
	}
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	cmd := exec.Command(self)
	cmd.Env = append(os.Environ(), programVariable+"="+string(text))
	cmd.Stderr = stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	n.Do(func() { err = cmd.Start() })
	if err != nil {
		return nil, err
	}
	p := &Process{cmd: cmd, stdin: stdin, reports: make(chan *Report, 1), done: make(chan struct{})}
	go p.read(stdout, handle)
	return p, nil
}

// read passes on the lines of the process until its output ends.
func (p *Process) read(stdout io.Reader, handle func(Line)) {
	defer close(p.done)
	decoder := json.NewDecoder(stdout)
	for {
		var line Line
		err := decoder.Decode(&line)
		switch {
		case err != nil:
			return
		case line.Report != nil:
			p.reports <- line.Report
		default:
			handle(line)
		}
	}
}

// PID returns the ID of the process.
func (p *Process) PID() int { return p.cmd.Process.Pid }

// Signal sends a signal to the process.
func (p *Process) Signal(s syscall.Signal) error { return p.cmd.Process.Signal(s) }

// Send sends a command to the process, where [Commands] returns it.
func (p *Process) Send(command, argument string) error {
	_, err := fmt.Fprintln(p.stdin, command, argument)
	return err
}

// Report sends [ReportCommand] and waits for the answer.
func (p *Process) Report(timeout time.Duration) (*Report, error) {
	err := p.Send(ReportCommand, "")
	if err != nil {
		return nil, err
	}
	select {
	case report := <-p.reports:
		return report, nil
	case <-p.done:
		return nil, errors.New("the process has ended")
	case <-time.After(timeout):
		return nil, fmt.Errorf("no answer within %v", timeout)
	}
}

// Shutdown closes the standard input of the process, and waits until the process has exited by
// itself.
func (p *Process) Shutdown() error {
	err := p.stdin.Close()
	if err != nil {
		return err
	}
	<-p.done
	p.Kill()
	return nil
}

// Kill sends SIGKILL, and waits until the process has ended and all its lines are handled. It does
// nothing if the process was killed before.
func (p *Process) Kill() {
	_ = p.cmd.Process.Kill() // It may have ended already.
	<-p.done
	_ = p.cmd.Wait() // The exit status of a killed process says nothing.
}
