package durable

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// MkdirAll is [os.MkdirAll], and flushes the parent of each directory that it makes. Otherwise a
// power failure may remove a new directory with all files that were flushed in it.
func MkdirAll(path string, mode fs.FileMode) error { return host.mkdirAll(path, mode) }

func (d disk) mkdirAll(path string, mode fs.FileMode) error {
	var parents []string
	for dir := filepath.Clean(path); dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Lstat(dir); !errors.Is(err, fs.ErrNotExist) {
			break
		}
		parents = append(parents, filepath.Dir(dir))
	}
	if err := os.MkdirAll(path, mode); err != nil {
		return err
	}
	for _, parent := range parents {
		// A directory that we may write to, but not read, cannot be flushed.
		if err := d.flush(parent); err != nil && !errors.Is(err, fs.ErrPermission) {
			return err
		}
	}
	return nil
}

func (d disk) flush(path string) error {
	dir, err := d.openDir(path)
	if err != nil {
		return err
	}
	defer dir.Close()
	return dir.Sync()
}
