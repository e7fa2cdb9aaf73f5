package lead

import (
	"os"
	"os/signal"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"
)

// bindToWatchdog makes the watchdog adopt the command's orphans, so that it finds even those that
// have left the process group. It also lets the command die with the watchdog.
func bindToWatchdog(attr *syscall.SysProcAttr) {
	_ = unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) // without it, the process group is still killed
	attr.Pdeathsig = syscall.SIGKILL
}

// reapOrphans takes the exit statuses of all children, if this is process 1 of a container. Probes
// and "kubectl exec" leave orphans to it. Its only child of its own is the watchdog, whose status
// is not needed.
func reapOrphans() {
	if os.Getpid() != 1 {
		return
	}
	ended := make(chan os.Signal, 1)
	signal.Notify(ended, syscall.SIGCHLD)
	go func() {
		for {
			pid, err := unix.Wait4(-1, nil, unix.WNOHANG, nil)
			if pid <= 0 || err != nil {
				<-ended
			}
		}
	}()
}

// children returns the children of this process.
func children() (pids []int) {
	entries, _ := os.ReadDir("/proc") // without it, the process group is still killed
	for _, entry := range entries {
		pid, err := strconv.Atoi(entry.Name())
		// The call fails for any other process, and leaves the status of a child that has ended.
		if err == nil && unix.Waitid(unix.P_PID, pid, new(unix.Siginfo), unix.WEXITED|unix.WNOHANG|unix.WNOWAIT, nil) == nil {
			pids = append(pids, pid)
		}
	}
	return pids
}
