// Package ports finds out whether callers can connect to the servers of this machine.
//
// It asks the kernel for its listeners, because test connections would fill the servers' logs.
// Linux, macOS, FreeBSD and Windows are asked. The package has no goroutine, and its caller keeps
// each [History].
package ports
