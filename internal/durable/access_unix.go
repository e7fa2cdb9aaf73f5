//go:build unix

package durable

import "syscall"

// mayWrite returns an error unless we may make files in a directory.
func mayWrite(dir string) error {
	const write, search = 0x2, 0x1
	return syscall.Access(dir, write|search)
}
