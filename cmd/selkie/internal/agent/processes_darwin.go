package agent

import "golang.org/x/sys/unix"

// processes returns the IDs of all processes, or nothing if the system does not list them.
func processes() (pids []int) {
	all, _ := unix.SysctlKinfoProcSlice("kern.proc.all")
	for i := range all {
		if pid := int(all[i].Proc.P_pid); pid > 0 { // 0 is the kernel, and would mean this process to kill(2)
			pids = append(pids, pid)
		}
	}
	return pids
}

// processesSince returns IDs that include those of all processes that are no older than the given one.
func processesSince(int) []int { return processes() }
