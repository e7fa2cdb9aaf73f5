//go:build unix && !linux

package lead

import "syscall"

// On these systems orphans go to init, so a process that leaves the command's process group is out
// of reach.

func bindToWatchdog(*syscall.SysProcAttr) {}

func reapOrphans() {}

func children() []int { return nil }
