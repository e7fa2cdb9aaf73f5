// Package openfiles recognises that a process has run out of file descriptors. That looks like a
// fault of the network or of another program, because every new connection and command fails.
package openfiles

import (
	"errors"
	"os"
	"syscall"
)

// Advice says what is wrong, and what helps.
const Advice = "this process has run out of file descriptors: raise its limit (ulimit -n, or LimitNOFILE with systemd), " +
	"or find out what holds them"

// IsExhaustion reports whether an error says that the process or the system has too many open
// files.
func IsExhaustion(err error) bool {
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)
}

// reserve is how many descriptors must be free. A process at its limit has one or two now and then.
const reserve = 3

// AreExhausted reports whether the process can hardly open another file at the moment.
func AreExhausted() bool {
	for range reserve {
		f, err := os.Open(os.DevNull)
		if err != nil {
			return IsExhaustion(err)
		}
		defer f.Close()
	}
	return false
}
