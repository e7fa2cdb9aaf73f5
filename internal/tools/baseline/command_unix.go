//go:build unix

package baseline

import (
	"os/exec"
	"syscall"
)

// killGroupOnCancel gives a command its own process group, and kills that group when the context
// ends.
func killGroupOnCancel(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
}
