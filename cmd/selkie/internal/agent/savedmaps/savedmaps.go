// Package savedmaps works on the saved maps of directories that no node has open. [Prepare] gives a
// new data directory the maps of the agent's default directory, [Discard] sets maps aside, and
// [Inspect] finds the files that still hold values.
//
// It has no state of its own. Each function locks the directories that it changes, as a node does.
package savedmaps

import (
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/selkie-go/selkie/internal/durable"
	"github.com/selkie-go/selkie/internal/statefile"
)

// stopTime is how long an agent that has left its cluster may take to save its files.
const stopTime = 5 * time.Second

func mapsPath(dir string) string  { return filepath.Join(dir, statefile.MapsName) }
func statePath(dir string) string { return filepath.Join(dir, statefile.Name) }

// lock creates and locks a directory. It waits for a while, because an agent answers 'selkie leave'
// and frees its port before it has saved its files.
func lock(dir string, patience time.Duration, log *slog.Logger) (unlock func(), err error) {
	held, err := statefile.Lock(dir, log)
	for end := time.Now().Add(patience); errors.Is(err, durable.ErrLocked) && time.Now().Before(end); {
		time.Sleep(10 * time.Millisecond)
		held, err = statefile.Lock(dir, log)
	}
	if err != nil {
		return nil, err
	}
	return func() {
		if held != nil { // Some file systems have no locks.
			held.Close()
		}
	}, nil
}

// isMissing reports whether a file is known not to exist.
func isMissing(path string) bool {
	_, err := os.Lstat(path)
	return errors.Is(err, fs.ErrNotExist)
}

// emptyState returns the state of a node that knows no member and has not copied any maps.
func emptyState(cluster string) *statefile.State {
	return &statefile.State{Cluster: cluster, Left: new(false), LacksMaps: true}
}

func storeState(dir string, state *statefile.State) error {
	content, err := json.Marshal(state)
	if err != nil {
		return err
	}
	return durable.Store(statePath(dir), 0o600, content)
}
