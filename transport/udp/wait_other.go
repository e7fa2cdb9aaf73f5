//go:build !unix

package udp

import "syscall"

// A waiter does not wait on these systems.
type waiter struct{}

func newWaiter(syscall.RawConn) *waiter { return nil }

func (*waiter) wait() {}
