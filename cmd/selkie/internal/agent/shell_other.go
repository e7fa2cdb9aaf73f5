//go:build !unix

package agent

const shellName, shellFlag = "cmd", "/C"

// separate does nothing: there are no process groups here.
func (c child) separate() {}

// kill kills the command, but not the processes that it started.
func (c child) kill() error { return c.Process.Kill() }
