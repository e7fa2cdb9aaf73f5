//go:build !unix

package userkey

import (
	"io/fs"
	"os"
)

// checkOwn fails if a file is missing. On Windows, the files in a home directory inherit an access
// list that keeps other users out.
func checkOwn(path string, _ fs.FileMode) error {
	_, err := os.Stat(path)
	return err
}
