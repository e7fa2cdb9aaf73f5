//go:build unix

package userkey

import (
	"fmt"
	"io/fs"
	"os"
	"syscall"
)

// homeVariable is the environment variable that names the home directory.
const homeVariable = "HOME"

// checkOwn fails unless a file belongs to the user of this process, and lacks some permissions.
func checkOwn(path string, info fs.FileInfo, forbidden fs.FileMode) error {
	stat, hasOwner := info.Sys().(*syscall.Stat_t)
	switch {
	case !hasOwner || int64(stat.Uid) != int64(os.Geteuid()):
		return fmt.Errorf("%s belongs to another user", path)
	case info.Mode()&forbidden != 0:
		return fmt.Errorf("%s is open to other users, with the mode %#o", path, info.Mode().Perm())
	}
	return nil
}
