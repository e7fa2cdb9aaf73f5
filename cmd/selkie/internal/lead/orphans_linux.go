package lead

import (
	"os"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"
)

// bindToWatchdog makes the watchdog adopt the command's orphans, so that it finds even those that have left the
// process group. It also lets the command die with the watchdog.
func bindToWatchdog(attr *syscall.SysProcAttr) {
	_ = unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) // without it, the process group is still killed
	attr.Pdeathsig = syscall.SIGKILL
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
