// Package statefile has the file in which a node keeps its identity and its members: the format,
// the lock of its directory, and what becomes of a file that is of no use.
package statefile

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"path/filepath"
	"slices"
	"time"

	"github.com/selkie-go/selkie/internal/durable"
	"github.com/selkie-go/selkie/internal/journal"
)

// Name is the name of the file in the data directory.
const Name = "state"

// MapsName is the name of the file of the maps, which lies beside it.
const MapsName = "maps"

// LockName is the name of the file that [Lock] creates.
const LockName = "lock"

// Lock creates and locks a data directory. The result is nil where there are no locks. If another
// node has the directory, the error is [durable.ErrLocked].
func Lock(dir string, log *slog.Logger) (io.Closer, error) {
	if err := durable.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	lock, err := durable.Lock(filepath.Join(dir, LockName))
	if errors.Is(err, errors.ErrUnsupported) {
		log.Warn("the data directory cannot be locked: see to it that no other node uses it", "dir", dir)
		return nil, nil
	}
	return lock, err
}

// Load returns the state in a directory for a node of a cluster that has some keys, or nil. A
// useless state is set aside with a warning, so that the node starts without it and nothing is
// lost. One of a later format is an error, and stays as it is. maps is the field Maps of a state of
// this cluster, whatever the keys are.
func Load(dir, cluster string, keys []string, log *slog.Logger) (_ *State, maps []byte, err error) {
	path, saved := filepath.Join(dir, Name), &State{}
	content, err := durable.Load(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil, nil
	case err == nil:
		if err = saved.read(content, cluster, keys); saved.Cluster == cluster {
			maps = saved.Maps
		}
		if err == nil {
			return saved, maps, nil
		}
	case !errors.Is(err, durable.ErrDamaged):
		return nil, nil, err // it may be good, and cannot be read
	}
	name, failed := durable.SetAside(path)
	if failed != nil {
		return nil, nil, fmt.Errorf("%w, which is of no use: %w", failed, err)
	}
	log.Warn("the saved state cannot be used: it was set aside, and the node starts without it", "reason", err, "file", name)
	return nil, maps, nil
}

// Check returns why [Load] would not use the state in a directory, or nil. It changes nothing.
func Check(dir, cluster string, keys []string) error {
	content, err := durable.Load(filepath.Join(dir, Name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return new(State).read(content, cluster, keys)
}

// InspectMaps returns why a node of the given cluster would set the maps file in dir aside, or fail
// to start with it.
func InspectMaps(dir, cluster string) (reason string, err error) {
	return journal.Inspect(filepath.Join(dir, MapsName), cluster)
}

// DroppedKeysIn returns [State.DroppedKeys] of a directory, or nil if that has no readable state.
func DroppedKeysIn(dir string) map[string]time.Time { return Peek(dir).DroppedKeys }

// Peek returns the state in a directory, whatever its cluster and keys are. It is empty if it
// cannot be read.
func Peek(dir string) *State {
	var saved State
	content, err := durable.Load(filepath.Join(dir, Name))
	if err != nil || json.Unmarshal(content, &saved) != nil {
		return &State{}
	}
	return &saved
}

// read parses a state. It returns an error if the node cannot use it.
func (s *State) read(content []byte, cluster string, keys []string) error {
	if err := json.Unmarshal(content, s); err != nil {
		return err
	}
	if s.Cluster != cluster {
		return fmt.Errorf("it is of cluster %q, and this node of %q", s.Cluster, cluster)
	}
	if len(s.Keys) > 0 && !slices.ContainsFunc(s.Keys, func(id string) bool { return slices.Contains(keys, id) }) {
		return fmt.Errorf("it was saved with keys %v, of which this node has none: its keys are %v", s.Keys, keys)
	}
	return nil
}
