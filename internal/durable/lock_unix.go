//go:build darwin || dragonfly || freebsd || illumos || linux || netbsd || openbsd

package durable

import (
	"errors"
	"io"
	"os"
	"syscall"
)

// A fileLock belongs to an open file. So it also excludes other locks of the same process.
type fileLock struct{ *os.File }

func lock(path string) (io.Closer, error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	return lockOpenFile(f)
}

// LockInPlace locks an existing directory without creating a file in it. It returns [ErrLocked] instead of waiting.
func LockInPlace(dir string) (io.Closer, error) {
	f, err := os.OpenFile(dir, os.O_RDONLY|syscall.O_DIRECTORY, 0)
	if err != nil {
		return nil, err
	}
	return lockOpenFile(f)
}

// lockOpenFile closes the file if it cannot lock it.
func lockOpenFile(f *os.File) (_ io.Closer, err error) {
	err = syscall.EINTR
	for errors.Is(err, syscall.EINTR) {
		err = syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	}
	if err == nil {
		return fileLock{f}, nil
	}
	f.Close()
	switch {
	case errors.Is(err, syscall.EWOULDBLOCK):
		return nil, ErrLocked
	case errors.Is(err, syscall.ENOLCK) || errors.Is(err, errors.ErrUnsupported):
		return nil, errors.ErrUnsupported // some network file systems
	}
	return nil, err
}

// Close unlocks the file, even if a child process has inherited it.
func (l fileLock) Close() error {
	_ = syscall.Flock(int(l.Fd()), syscall.LOCK_UN) // closing it does the same
	return l.File.Close()
}
