package durable

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// CheckDir returns an error if we can neither write in a directory nor make it. It changes nothing.
func CheckDir(path string) error {
	info, err := os.Stat(path)
	switch parent := filepath.Dir(path); {
	case errors.Is(err, fs.ErrNotExist) && parent != path:
		return CheckDir(parent)
	case err != nil:
		return err
	case !info.IsDir():
		return fmt.Errorf("%s: not a directory", path)
	}
	if err := mayWrite(path); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}
