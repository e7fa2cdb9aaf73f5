// Package durable writes files that are complete or absent, even if the disk, the program or the power
// fails.
//
// [Write] replaces a file in one step. [Store] adds a checksum, which [Load] checks. [Lock] excludes other
// processes.
package durable

import (
	"crypto/rand"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"strings"
	"sync"
	"time"
)

// one serialises all file operations of this process. Windows cannot replace a file that is open.
var one sync.Mutex

// Write replaces the file at path, in one step. The directory must exist. A symbolic link is replaced,
// not its target.
//
// After an error the old file is still there, with one exception: if only flushing the directory
// failed, the new file is there, but a power failure may restore the old one. Calling Write again is
// safe.
//
// Several processes may call Write for the same path; the last one wins. On Windows it fails while
// another process has the file open. Temporary files of processes that died are removed.
func Write(path string, mode fs.FileMode, content []byte) error {
	one.Lock()
	defer one.Unlock()
	return host.write(path, mode, content)
}

// Store writes content with a checksum, for [Load]. Otherwise it is like [Write].
func Store(path string, mode fs.FileMode, content []byte) error {
	return Write(path, mode, Seal(content))
}

// Rename renames a file within its directory, and flushes the directory.
func Rename(from, to string) error {
	parent, err := host.openDir(filepath.Dir(to))
	if err != nil {
		return err
	}
	defer parent.Close()
	if err := host.rename(from, to); err != nil {
		return err
	}
	return parent.Sync()
}

func (d disk) write(path string, mode fs.FileMode, content []byte) error {
	write := func(out io.Writer) error {
		_, err := out.Write(content)
		return err
	}
	if err := d.replace(path, mode.Perm(), write); err != nil {
		return fmt.Errorf("durable: write %s: %w", path, err)
	}
	return nil
}

// replace writes a temporary file beside path, and renames it when all of it is on the disk.
func (d disk) replace(path string, mode fs.FileMode, write func(io.Writer) error) error {
	dir, base := filepath.Dir(path), filepath.Base(path)
	d.sweep(dir, base)
	// Open the directory first: after the rename, an error could not restore the old file.
	parent, err := d.openDir(dir)
	if err != nil {
		return err
	}
	defer parent.Close()
	temp := filepath.Join(dir, temporary(base)+rand.Text())
	f, err := d.create(temp, mode&0o600)
	if err != nil {
		return err
	}
	if err = fill(f, mode, write); err == nil {
		err = d.rename(temp, path)
	}
	if err != nil {
		_ = d.remove(temp) // the next call tries again
		return err
	}
	return parent.Sync()
}

// fill writes, flushes and closes a file. It sets the mode first, so that other users can never read
// the content.
func fill(f file, mode fs.FileMode, write func(io.Writer) error) error {
	err := f.Chmod(mode)
	if err == nil {
		err = write(f)
	}
	if err == nil {
		err = f.Sync()
	}
	if closed := f.Close(); err == nil {
		err = closed
	}
	return err
}

// temporary returns the beginning of the names of temporary files for base. A random text follows.
func temporary(base string) string { return "." + base + ".selkie-" }

// isTemporary reports whether name is a temporary file for base.
func isTemporary(name, base string) bool {
	text, ok := strings.CutPrefix(name, temporary(base))
	return ok && len(text) >= 26 && strings.Trim(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567") == ""
}

// leftover is the age after which a temporary file is removed. If its process still runs, its Write
// fails and the old file stays.
const leftover = time.Minute

// sweep removes old temporary files. It ignores errors.
func (d disk) sweep(dir, base string) {
	entries, _ := d.readDir(dir) // those that could be read
	for _, e := range entries {
		if !e.Type().IsRegular() || !isTemporary(e.Name(), base) {
			continue
		}
		// A file from the future was written before the clock was set back.
		if info, err := e.Info(); err == nil && d.now().Sub(info.ModTime()).Abs() > leftover {
			_ = d.remove(filepath.Join(dir, e.Name()))
		}
	}
}
