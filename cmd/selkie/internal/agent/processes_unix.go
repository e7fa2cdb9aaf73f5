//go:build unix && !darwin

package agent

import (
	"os"
	"strconv"
	"strings"
)

// fewProcesses is up to how many IDs it is cheaper to try each than to list the processes.
const fewProcesses = 512

// processesSince returns IDs that include those of all processes that are no older than the given one. Linux hands them
// out in order, so usually these are just a few.
func processesSince(first int) (pids []int) {
	text, _ := os.ReadFile("/proc/sys/kernel/ns_last_pid") // without the file there is no number
	last, err := strconv.Atoi(strings.TrimSpace(string(text)))
	if err != nil || last < first || last-first >= fewProcesses {
		return processes()
	}
	for pid := first; pid <= last; pid++ {
		pids = append(pids, pid)
	}
	return pids
}

// processes returns the IDs of all processes, or nothing if /proc is not mounted.
func processes() (pids []int) {
	proc, err := os.Open("/proc")
	if err != nil {
		return nil
	}
	defer proc.Close()
	names, _ := proc.Readdirnames(0)
	for _, name := range names {
		if pid, err := strconv.Atoi(name); err == nil && pid > 0 {
			pids = append(pids, pid)
		}
	}
	return pids
}
