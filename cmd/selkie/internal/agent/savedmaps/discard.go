package savedmaps

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/selkie-go/selkie/cmd/selkie/internal/safefile"
	"github.com/selkie-go/selkie/internal/durable"
	"github.com/selkie-go/selkie/internal/statefile"
)

// ErrRunning means that an agent has locked a directory.
var ErrRunning = errors.New("a running agent uses the directory")

// An OwnerError means that only the owner of a directory can discard its maps.
type OwnerError struct{ Dir string }

func (e *OwnerError) Error() string { return e.Dir + " belongs to another user" }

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
		return nil, &OwnerError{dir}
	}
	unlock, err = lock(dir, discardPatience, log)
	switch {
	case errors.Is(err, durable.ErrLocked):
		return nil, fmt.Errorf("%w %s", ErrRunning, dir)
	case errors.Is(err, fs.ErrPermission) && safefile.Owner(info) != os.Geteuid():
		return nil, &OwnerError{dir}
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

// Contents describes the files of a directory that hold values of maps.
type Contents struct {
	HasMaps bool     // HasMaps says that an agent would load maps from the directory.
	Copies  []string // Copies has the paths of the files that hold values, but that no agent loads.
}

// Inspect lists the files with values in a directory, which need not exist. It changes nothing.
// After an error, the directory may have more than the result says.
func Inspect(dir string) (found Contents, err error) {
	files, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return Contents{}, nil
	}
	for _, file := range files {
		switch name := file.Name(); {
		case name == statefile.MapsName:
			found.HasMaps = true
		case isCopy(name):
			found.Copies = append(found.Copies, filepath.Join(dir, name))
		}
	}
	return found, err
}

// isCopy reports whether a file is a backup of the maps, or what a crash has left of a backup or a
// rewrite. Names such as maps.json do not count, because the user is told how to delete the copies.
func isCopy(name string) bool {
	const backup = statefile.MapsName + ".aside-"
	return strings.HasPrefix(name, backup) || strings.HasPrefix(name, "."+backup) || name == statefile.MapsName+".new"
}
