package savedmaps

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/selkie-go/selkie/cmd/selkie/internal/safefile"
	"github.com/selkie-go/selkie/internal/durable"
	"github.com/selkie-go/selkie/internal/statefile"
)

// ErrRunning means that an agent has locked a directory.
var ErrRunning = errors.New("a running agent uses the directory")

// discardPatience is how long Discard waits for an agent that is stopping. It is shorter than
// stopTime, because a user waits for the refusal.
const discardPatience = 3 * time.Second

// Discard sets the maps of some directories aside, together with their states, so that their agents
// start as new ones. It returns the new names of the files of maps, also after an error.
//
// It changes nothing unless it can lock every directory, because a running agent would give the
// maps back to the others.
func Discard(dirs []string, log *slog.Logger) (aside []string, err error) {
	for _, dir := range dirs {
		unlock, err := lockOwn(dir, log)
		if err != nil {
			return nil, fmt.Errorf("nothing was discarded: %w", err)
		}
		defer unlock()
	}
	for _, dir := range dirs {
		if isMissing(mapsPath(dir)) {
			continue
		}
		// The state goes first. Otherwise a crash would leave one that vouches for missing maps.
		err = resetState(dir)
		if err != nil {
			return aside, err
		}
		name, err := durable.SetAside(mapsPath(dir))
		if err != nil {
			return aside, err
		}
		aside = append(aside, name)
	}
	return aside, nil
}

// lockOwn locks an existing directory of this user, unless no node has ever used it.
func lockOwn(dir string, log *slog.Logger) (unlock func(), err error) {
	info, err := os.Stat(dir)
	switch {
	case err != nil:
		return nil, err
	case isMissing(mapsPath(dir)) && isMissing(filepath.Join(dir, statefile.LockName)):
		return func() {}, nil
	case os.Geteuid() == 0 && safefile.Owner(info) != 0: // The agent could not read files of root.
		return nil, fmt.Errorf("%s belongs to the user %d: run the command as that user", dir, safefile.Owner(info))
	}
	unlock, err = lock(dir, discardPatience, log)
	if errors.Is(err, durable.ErrLocked) {
		return nil, fmt.Errorf("%w %s", ErrRunning, dir)
	}
	return unlock, err
}

// resetState sets the state aside. It keeps the record of dropped keys, which must not become valid
// again.
func resetState(dir string) error {
	path := statePath(dir)
	if isMissing(path) {
		return nil
	}
	saved := statefile.Peek(dir)
	if len(saved.DroppedKeys) == 0 {
		_, err := durable.SetAside(path)
		return err
	}
	content, err := os.ReadFile(filepath.Clean(path))
	if err != nil {
		return err
	}
	_, err = durable.WriteAside(path, func(out io.Writer) error {
		_, err := out.Write(content)
		return err
	})
	if err != nil {
		return err
	}
	rest := emptyState(saved.Cluster)
	rest.DroppedKeys = saved.DroppedKeys
	return storeState(dir, rest)
}
