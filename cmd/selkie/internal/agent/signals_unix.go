//go:build unix

package agent

import (
	"os"
	"os/signal"
	"syscall"
)

// notifyMore asks for SIGHUP, SIGUSR1 and SIGUSR2. SIGHUP means reload. But if the terminal of the agent has closed,
// it means end, unless the agent was started with nohup.
func notifyMore(end, restart, reload, dump chan<- os.Signal) {
	bound := !signal.Ignored(syscall.SIGHUP) && hasTerminal()
	hangup := make(chan os.Signal, 1)
	signal.Notify(hangup, syscall.SIGHUP)
	signal.Notify(dump, syscall.SIGUSR1)
	signal.Notify(restart, syscall.SIGUSR2)
	// Then writing to a closed pipe is an error, and does not kill the process.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	// The same for writing to the terminal from the background.
	signal.Ignore(syscall.SIGTTOU)
	go func() {
		for s := range hangup {
			if bound && !hasTerminal() {
				end <- s
				return
			}
			select {
			case reload <- s:
			default: // a reload is pending
			}
		}
	}()
}

// hasTerminal reports whether this process has a terminal.
func hasTerminal() bool {
	f, err := os.Open("/dev/tty")
	if err != nil {
		return false
	}
	f.Close()
	return true
}
