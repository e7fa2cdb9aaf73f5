//go:build unix

package lead

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
)

// A report is a message from the watchdog to the client. One of its fields is set.
type report struct {
	Group int      `json:",omitempty"` // the command has started with this process group
	End   *outcome `json:",omitempty"`
}

// A watchdog is the process that runs the command. It has a process group of its own, so that
// signals to the group of the client or of the command do not reach it.
type watchdog struct {
	process *os.Process
	socket  *os.File
	end     chan outcome
}

// startWatchdog starts the watchdog, which waits for its first order. It starts before the wait for
// the lease, because this program's file may be replaced by another release in the meantime.
func startWatchdog(command []string) (*watchdog, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	// The watchdog inherits its end under the same number. ExtraFiles would replace a descriptor 3
	// that is meant for the command.
	ends, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM, 0)
	if err != nil {
		return nil, err
	}
	defer os.NewFile(uintptr(ends[1]), "client").Close()
	unix.CloseOnExec(ends[0])
	socket := os.NewFile(uintptr(ends[0]), "watchdog")
	c := &exec.Cmd{
		Path:  self,
		Args:  append([]string{os.Args[0], WatchdogCommand, strconv.Itoa(ends[1]), strconv.Itoa(processGroup(0))}, command...),
		Stdin: os.Stdin, Stdout: os.Stdout, Stderr: os.Stderr,

		SysProcAttr: &syscall.SysProcAttr{Setpgid: true},
	}
	if err := c.Start(); err != nil {
		socket.Close()
		return nil, err
	}
	signal.Ignore(syscall.SIGTTOU)                          // a message must not stop the client while the command has the terminal
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) // nor end it, if nobody reads its messages any more
	w := &watchdog{process: c.Process, socket: socket, end: make(chan outcome, 1)}
	go func() {
		end := w.await()
		_ = c.Wait() // its reports have said everything
		w.end <- end
	}()
	return w, nil
}

// await reads the reports. If the watchdog dies, it kills the command in its place.
func (w *watchdog) await() outcome {
	var r report
	for reports := json.NewDecoder(w.socket); reports.Decode(&r) == nil; {
		if r.End != nil {
			return *r.End
		}
	}
	end := outcome{Status: exit.Failed, Failure: "the watchdog process has died, so the command cannot run"}
	if r.Group != 0 {
		_ = unix.Kill(-r.Group, unix.SIGKILL) // it may have ended
		end.Survivors = "only its process group was killed"
	}
	return end
}

// send also resumes the watchdog, in case that somebody has stopped it. If the watchdog is gone,
// await notices.
func (w *watchdog) send(o order) {
	_ = w.process.Signal(syscall.SIGCONT)
	_ = json.NewEncoder(w.socket).Encode(o)
}

func (w *watchdog) ended() <-chan outcome { return w.end }

// close ends a watchdog that has never got an order. Close alone has no effect while await is
// reading.
func (w *watchdog) close() {
	_ = unix.Shutdown(int(w.socket.Fd()), unix.SHUT_WR)
	w.socket.Close()
}

// Watchdog is the main function of the watchdog process. It takes the arguments that follow
// [WatchdogCommand].
func Watchdog(args []string) error {
	if len(args) < 3 {
		return errNotForUsers
	}
	fd, errFD := strconv.Atoi(args[0])
	clientGroup, errGroup := strconv.Atoi(args[1])
	if _, errSocket := unix.Getsockname(fd); errors.Join(errFD, errGroup, errSocket) != nil {
		return errNotForUsers
	}
	unix.CloseOnExec(fd)
	socket := os.NewFile(uintptr(fd), "client")
	// A service manager may signal all processes of a service. The client decides what that means.
	notifyOfForwarded(make(chan os.Signal, 1))
	runtime.LockOSThread() // on Linux the command dies with the thread that has started it

	reports := json.NewEncoder(socket) // an error means that the client is gone, which ends the orders too
	var g *group
	end := supervise(args[2], func(env []string) (_ family, err error) {
		if g, err = startGroup(args[2:], env, openTerminal(clientGroup)); err != nil {
			return nil, err
		}
		_ = reports.Encode(report{Group: g.id})
		return g, nil
	}, readOrders(socket))
	if g != nil {
		end.HadTerminal = g.terminal.takeFrom(g.id)
	}
	_ = reports.Encode(report{End: &end})
	return nil
}

func readOrders(socket *os.File) <-chan order {
	orders := make(chan order)
	go func() {
		defer close(orders)
		for messages := json.NewDecoder(socket); ; {
			var o order
			if messages.Decode(&o) != nil {
				return
			}
			orders <- o
		}
	}()
	return orders
}

// notifyOfForwarded asks for the signals that the command should get. One that is ignored, as under
// nohup, stays so, and the command inherits that.
func notifyOfForwarded(c chan<- os.Signal) {
	for _, s := range []os.Signal{
		syscall.SIGHUP, syscall.SIGINT, syscall.SIGQUIT, syscall.SIGTERM, syscall.SIGUSR1, syscall.SIGUSR2, syscall.SIGWINCH, syscall.SIGCONT,
	} {
		if !signal.Ignored(s) {
			signal.Notify(c, s)
		}
	}
}

// interrupt ends this process with SIGINT, because a shell aborts a script or loop only if its
// child dies that way. If the terminal has sent Ctrl-C to the command alone, the rest of this
// process group gets the signal too.
func interrupt(wholeGroup bool) {
	target := os.Getpid()
	if target == 1 {
		return // process 1 of a container cannot die of its own signal
	}
	signal.Reset(syscall.SIGINT)
	if wholeGroup {
		target = 0
	}
	if unix.Kill(target, unix.SIGINT) == nil {
		time.Sleep(100 * time.Millisecond) // another thread may receive it
	}
}

// processGroup returns the process group of a process, or 0.
func processGroup(pid int) int {
	group, err := unix.Getpgid(pid)
	if err != nil {
		return 0
	}
	return group
}
