//go:build !(darwin || dragonfly || freebsd || illumos || linux || netbsd || openbsd || windows)

package durable

import (
	"errors"
	"io"
)

// lock is not supported here.
func lock(string) (io.Closer, error) { return nil, errors.ErrUnsupported }

// LockInPlace fails, because this system cannot lock a directory.
func LockInPlace(string) (io.Closer, error) { return nil, errors.ErrUnsupported }
