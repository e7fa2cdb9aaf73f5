//go:build unix

package safefile

import (
	"io/fs"
	"syscall"
)

// Owner returns the user that a file belongs to.
func Owner(info fs.FileInfo) int { return int(info.Sys().(*syscall.Stat_t).Uid) }
