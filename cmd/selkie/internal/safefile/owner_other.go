//go:build !unix

package safefile

import (
	"io/fs"
	"os"
)

// Owner returns this user, because the owner is not known here.
func Owner(fs.FileInfo) int { return os.Geteuid() }
