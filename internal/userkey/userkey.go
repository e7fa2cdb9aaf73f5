// Package userkey keeps an encryption key that all processes of one user share. It protects a node
// on loopback where the system does not say who owns a socket.
package userkey

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/selkie-go/selkie/internal/keyfile"
	"github.com/selkie-go/selkie/transport/sealed"
)

// FileName is the name of the key file in the user's home directory.
const FileName = ".selkie-loopback.key"

// Load returns the key in a home directory, and creates it if there is none. It fails if another
// user could know the key.
func Load(home string) (sealed.Key, error) {
	path := filepath.Join(home, FileName)
	exists, err := find(home)
	if err == nil && !exists {
		err = create(path)
	}
	if err != nil {
		return sealed.Key{}, err
	}
	return read(path)
}

// Check returns why [Load] would fail, and creates nothing. If there is no key yet, checkDir says
// whether a file could be created in a directory.
func Check(home string, checkDir func(string) error) error {
	exists, err := find(home)
	if err != nil {
		return err
	}
	if !exists {
		return checkDir(home)
	}
	_, err = read(filepath.Join(home, FileName))
	return err
}

// find reports whether a home directory has a key. It fails if another user could know the key.
func find(home string) (exists bool, err error) {
	if err := checkOwn(home, othersMayWrite); err != nil {
		return false, err
	}
	err = checkOwn(filepath.Join(home, FileName), othersMayUse)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

func read(path string) (sealed.Key, error) {
	saved, err := os.ReadFile(path)
	if err != nil {
		return sealed.Key{}, err
	}
	lines, err := keyfile.Parse(path, saved)
	if err != nil {
		return sealed.Key{}, err
	}
	return lines[keyfile.Primary(lines)].Key, nil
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
