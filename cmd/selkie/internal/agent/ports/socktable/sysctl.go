//go:build darwin || freebsd

package socktable

import (
	"errors"
	"os"
	"syscall"
)

// sysctlTries limits the attempts to read a table that outgrows its buffer while it is read.
const sysctlTries = 5

// sysctl returns the bytes of a table.
func sysctl(name string) ([]byte, error) {
	value, err := syscall.Sysctl(name)
	for try := 1; try < sysctlTries && errors.Is(err, syscall.ENOMEM); try++ {
		value, err = syscall.Sysctl(name)
	}
	if err != nil {
		return nil, os.NewSyscallError("sysctl "+name, err)
	}
	table := []byte(value)
	// Package syscall takes the value for a text, and drops a final zero. Tables have even lengths.
	if len(table)%2 != 0 {
		table = append(table, 0)
	}
	return table, nil
}
