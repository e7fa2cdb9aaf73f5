// Package userkey has the encryption key of a node on loopback that was given none. The key keeps
// the other users of the machine out. All processes of a user share it through a file in the home
// directory. Without a private home, each process has a key of its own.
package userkey

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	"github.com/selkie-go/selkie/internal/keyfile"
	"github.com/selkie-go/selkie/internal/nokey"
	"github.com/selkie-go/selkie/transport/sealed"
)

// FileName is the name of the key file in the user's home directory.
const FileName = ".selkie-loopback.key"

// A Source says where a key comes from. Exactly one of its fields is set.
type Source struct {
	Path string // Path is the file that the processes of the user share.
	Err  error  // Err says why there is no such file, so that only this process has the key.
}

// ofProcess lets the nodes of one process meet, as those of a test do.
var ofProcess = sync.OnceValue(sealed.NewKey)

// Get returns the key of the user, and creates its file if there is none. If that fails, or another
// user could know the key, it returns a key that lasts as long as this process.
func Get() (sealed.Key, Source) {
	home, err := homeDir()
	if err != nil {
		return ofProcess(), Source{Err: err}
	}
	key, err := load(home)
	if err != nil {
		return ofProcess(), Source{Err: err}
	}
	return key, Source{Path: filepath.Join(home, FileName)}
}

// Check returns why [Get] would return the key of the process, and creates nothing. If there is no
// key yet, checkDir says whether a file could be created in a directory.
func Check(checkDir func(string) error) error {
	home, err := homeDir()
	if err != nil {
		return err
	}
	_, isMissing, err := find(home)
	if isMissing {
		return checkDir(home)
	}
	return err
}

// Warning says what it means that only this process has its key, and what to set.
func Warning(why error) string {
	return fmt.Sprintf("no other process can meet this member, because it cannot keep a key in a private home directory (%v): "+
		"set %s to one, or give all members the same --key-file or Config.KeyFile", why, homeVariable)
}

func homeDir() (string, error) {
	home, err := os.UserHomeDir()
	if err == nil && !filepath.IsAbs(home) { // The key would depend on the working directory.
		return "", fmt.Errorf("%s is not an absolute path", homeVariable)
	}
	return home, err
}

// load returns the key in a home directory, and creates it if there is none.
func load(home string) (sealed.Key, error) {
	key, isMissing, err := find(home)
	if !isMissing {
		return key, err
	}
	path := filepath.Join(home, FileName)
	if err := create(path); err != nil {
		return sealed.Key{}, err
	}
	return read(path)
}

// find returns the key in a home directory. isMissing says that the directory is private, but has
// no key yet.
func find(home string) (key sealed.Key, isMissing bool, err error) {
	info, err := os.Stat(home)
	if err != nil {
		return sealed.Key{}, false, err
	}
	if err := checkOwn(home, info, othersMayWrite); err != nil {
		return sealed.Key{}, false, err
	}
	key, err = read(filepath.Join(home, FileName))
	return key, errors.Is(err, fs.ErrNotExist), err
}

// read fails if another user could know the key. It checks the file that it has opened, because the
// group of the home directory may be allowed to put another one in its place.
func read(path string) (sealed.Key, error) {
	file, err := os.Open(path)
	if err != nil {
		return sealed.Key{}, err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return sealed.Key{}, err
	}
	if err := checkOwn(path, info, othersMayUse); err != nil {
		return sealed.Key{}, err
	}
	saved, err := io.ReadAll(file)
	if err != nil {
		return sealed.Key{}, err
	}
	lines, err := keyfile.Parse(path, saved)
	if err != nil {
		return sealed.Key{}, err
	}
	key := lines[keyfile.Primary(lines)].Key
	if key == nokey.Key || key == (sealed.Key{}) {
		return sealed.Key{}, fmt.Errorf("%s has a key that is no secret", path)
	}
	return key, nil
}

// These permissions would let another user replace or read the key.
const (
	othersMayWrite fs.FileMode = 0o002
	othersMayUse   fs.FileMode = 0o077
)

// create writes a new key, unless another process does so first. Nobody sees a part of the file.
func create(path string) error {
	temp, err := os.CreateTemp(filepath.Dir(path), FileName)
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(temp.Name()) }() // If it stays, it is private too.
	_, err = fmt.Fprintln(temp, sealed.NewKey().Reveal())
	err = errors.Join(err, temp.Sync(), temp.Close())
	if err != nil {
		return err
	}
	err = os.Link(temp.Name(), path)
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	return err
}
