package services

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"syscall"

	"github.com/selkie-go/selkie/cmd/selkie/internal/safefile"
	"github.com/selkie-go/selkie/internal/durable"
)

// This file reads and writes the lists of instances in the agent's directory.

// readInstances returns none if the file or its directory does not exist.
func readInstances(path string) ([]Saved, error) {
	if safefile.IsStream(path) { // Reading a pipe could block forever.
		return nil, fmt.Errorf("%s is a pipe or a device: %w", path, durable.ErrDamaged)
	}
	text, err := durable.Load(path)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var all []Saved
	if err := json.Unmarshal(text, &all); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return all, nil
}

// writeInstances creates the directory if that is missing.
func writeInstances(path string, all []Saved) error {
	text, err := json.Marshal(all)
	if err != nil {
		return err
	}
	if err := durable.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	return durable.Store(path, 0o600, text)
}
