package durable

import (
	"errors"
	"io"
	"os"
	"syscall"
)

// sharingViolation means that another process has the file open.
const sharingViolation = syscall.Errno(32)

// lock opens the file as its only writer. Others may read it, so that its directory can be backed up.
func lock(path string) (io.Closer, error) {
	name, err := syscall.UTF16PtrFromString(path)
	if err != nil {
		return nil, err
	}
	h, err := syscall.CreateFile(name, syscall.GENERIC_READ|syscall.GENERIC_WRITE, syscall.FILE_SHARE_READ, nil, syscall.OPEN_ALWAYS, syscall.FILE_ATTRIBUTE_NORMAL, 0)
	if err == sharingViolation {
		return nil, ErrLocked
	}
	if err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(h), path), nil
}

// LockInPlace fails, because this system cannot lock a directory.
func LockInPlace(string) (io.Closer, error) { return nil, errors.ErrUnsupported }
