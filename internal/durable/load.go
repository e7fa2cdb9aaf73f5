package durable

import (
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// Load returns the content of a file that [Store] wrote. The error wraps [fs.ErrNotExist],
// [ErrDamaged], [ErrVersion] or an error of reading.
func Load(path string) ([]byte, error) {
	one.Lock()
	defer one.Unlock()
	sealed, err := host.readFile(path)
	if err != nil {
		return nil, fmt.Errorf("durable: load: %w", err)
	}
	content, err := Open(sealed)
	if err != nil {
		return nil, fmt.Errorf("durable: load %s: %w", path, err)
	}
	return content, nil
}

// keepAside is how many files that were set aside are kept.
const keepAside = 4

// SetAside renames a useless file, and returns its new name: path, ".aside-" and the time in seconds
// since 1970. If a file with a later time exists, the next number is used. The four latest files are
// kept.
func SetAside(path string) (string, error) {
	one.Lock()
	defer one.Unlock()
	return host.setAside(path)
}

// WriteAside lets a function write a file under a name that [SetAside] would give to path, which stays as it is.
func WriteAside(path string, write func(io.Writer) error) (string, error) {
	one.Lock()
	defer one.Unlock()
	return host.makeAside(path, func(name string) error { return host.replace(name, 0o600, write) })
}

func (d disk) setAside(path string) (string, error) {
	return d.makeAside(path, func(name string) error { return d.rename(path, name) })
}

func (d disk) makeAside(path string, create func(name string) error) (string, error) {
	// Otherwise an earlier file could be replaced.
	entries, err := d.readDir(filepath.Dir(path))
	if err != nil {
		return "", fmt.Errorf("durable: set aside %s: %w", path, err)
	}
	earlier := timesAside(entries, filepath.Base(path))
	// The latest file needs the highest number, even if the clock was set back. Otherwise it would be the
	// next to be removed.
	now := max(d.now().Unix(), 0)
	if n := len(earlier); n > 0 {
		now = max(now, earlier[n-1]+1)
	}
	name := aside(path, now)
	if err := create(name); err != nil {
		return "", fmt.Errorf("durable: set aside: %w", err)
	}
	for i := range len(earlier) - (keepAside - 1) {
		_ = d.remove(aside(path, earlier[i])) // the next call tries again
	}
	return name, nil
}

// aside returns the name of a file that is set aside.
func aside(path string, seconds int64) string {
	return path + ".aside-" + strconv.FormatInt(seconds, 10)
}

// timesAside returns the times in the names of the files that were set aside, sorted.
func timesAside(entries []fs.DirEntry, base string) []int64 {
	var times []int64
	for _, e := range entries {
		digits, ok := strings.CutPrefix(e.Name(), base+".aside-")
		if !ok || e.IsDir() {
			continue
		}
		// Accept only names as aside returns them, without signs and leading zeros.
		at, err := strconv.ParseInt(digits, 10, 62)
		if err == nil && aside(base, at) == e.Name() && at >= 0 {
			times = append(times, at)
		}
	}
	slices.Sort(times)
	return times
}
