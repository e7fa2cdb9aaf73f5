//go:build !unix

package socket

// maxFiles returns how many files this process may have open.
func maxFiles() int { return 1 << 30 }

// umask does nothing here.
func umask(int) int { return 0 }
