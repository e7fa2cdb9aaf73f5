//go:build !unix

package baseline

import "os/exec"

// killGroupOnCancel does nothing on systems without process groups. Only the command itself is
// killed.
func killGroupOnCancel(*exec.Cmd) {}
