// Package safefile protects against other users of the machine. Its functions refuse files that every user
// may read, write or replace. The owner and the group of a file are trusted.
package safefile

import (
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
)

// MaxSecret is the largest size of a file with keys or a token.
const MaxSecret = 64 << 10

// ReadSecret reads a file with keys or a token. Unless readable is set, it fails if every user may read
// the file. The file may belong to another user, and its group may read it, as systemd and Kubernetes
// arrange it.
func ReadSecret(path string, readable bool) ([]byte, error) {
	text, info, err := Read(path, MaxSecret)
	if err != nil {
		return nil, err
	}
	switch mode := info.Mode().Perm(); {
	case runtime.GOOS == "windows": // Windows has no such modes
	case mode&0o002 != 0:
		return nil, fmt.Errorf("%s: every user may write to it (mode %04o): chmod 600 %[1]s", path, mode)
	case mode&0o004 != 0 && !readable:
		return nil, fmt.Errorf("%s: every user may read it (mode %04o): chmod 600 %[1]s, or accept that with --allow-readable-secrets", path, mode)
	}
	return text, nil
}

// maxLinks is the largest number of symbolic links in a path.
const maxLinks = 40

// CheckPath returns an error if every user could replace a file, because every user can write to a
// directory of its path. Symbolic links are followed. In a directory with the sticky bit, such as /tmp,
// files of root and our own are safe.
func CheckPath(path string) error {
	if runtime.GOOS == "windows" {
		return nil // Windows has no such modes
	}
	path, err := filepath.Abs(path)
	if err != nil {
		return err
	}
	at, rest, links := "/", path, 0
	dir, err := os.Lstat(at)
	if err != nil {
		return err
	}
	for rest != "" {
		var name string
		if name, rest, _ = strings.Cut(strings.TrimLeft(rest, "/"), "/"); name == "" {
			break
		}
		next := filepath.Join(at, name)
		info, err := os.Lstat(next)
		if err != nil {
			return err
		}
		if open := dir.Mode().Perm()&0o002 != 0; open && !(dir.Mode()&fs.ModeSticky != 0 && isOurs(info)) {
			return fmt.Errorf("every user can write to the directory of %s", next)
		}
		if info.Mode()&fs.ModeSymlink == 0 {
			at, dir = next, info
			continue
		}
		if links++; links > maxLinks {
			return fmt.Errorf("%s: too many symbolic links", path)
		}
		to, err := os.Readlink(next)
		if err != nil {
			return err
		}
		rest = to + "/" + rest
		if filepath.IsAbs(to) {
			at = "/"
			if dir, err = os.Lstat(at); err != nil {
				return err
			}
		}
	}
	return nil
}

// isOurs reports whether a file belongs to us or to root.
func isOurs(info fs.FileInfo) bool {
	owner := Owner(info)
	return owner == os.Geteuid() || owner == 0
}

// UserName returns the name of a user, or the number if there is no name.
func UserName(uid int) string {
	if u, err := user.LookupId(strconv.Itoa(uid)); err == nil {
		return u.Username
	}
	return strconv.Itoa(uid)
}
