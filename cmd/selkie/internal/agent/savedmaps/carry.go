package savedmaps

import (
	"encoding/json"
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

// This file carries the maps of a default directory over to a new data directory.
//
// The maps are copied, not moved, so that neither a trial with a data directory nor a return to the
// former settings loses them. The state of the default directory then names its successor, which
// keeps a later data directory from getting maps that have become outdated. An agent of any release
// that runs in the default directory again writes a state without that mark.

// A Start describes an agent that is about to start with a data directory. It has bound its port.
type Start struct {
	DataDir    string
	DefaultDir string // DefaultDir is empty if the agent could have none.
	TempDir    string // TempDir is the system's directory for temporary files.
	Cluster    string
	Port       uint16
	Log        *slog.Logger
}

// Prepare waits until the agent's previous process has released the data directory, and copies the
// maps of the default directory if no node has used the data directory yet. If that copy fails, the
// agent must not start, because its next start would find a used directory.
func Prepare(s Start) error {
	var patience time.Duration
	saved := statefile.Peek(s.DataDir)
	if saved.Addr.Port() == s.Port || (saved.Left != nil && *saved.Left) { // Its agent is stopping.
		patience = stopTime
	}
	unlock, err := lock(s.DataDir, patience, slog.New(slog.DiscardHandler))
	if err != nil {
		return nil //nolint:nilerr // The node locks the directory next, and reports what is wrong.
	}
	defer unlock()
	hasMaps := s.DefaultDir != "" && safefile.Exists(mapsPath(s.DefaultDir))
	if !hasMaps || resolve(s.DefaultDir) == resolve(s.DataDir) {
		return nil
	}
	err = s.succeed()
	if err != nil {
		return fmt.Errorf("the maps of the default directory %s cannot be copied: %w", s.DefaultDir, err)
	}
	return nil
}

// succeed makes the locked data directory the successor of a default directory that has maps.
func (s Start) succeed() error {
	isNew, err := s.isUnused()
	if err != nil {
		return err
	}
	if !isNew {
		s.noteUsed()
		return nil
	}
	former, unlock, err := s.openDefault(stopTime)
	if err != nil {
		s.Log.Warn("the agent starts without the maps of its default directory", "dir", s.DefaultDir, "error", err)
		return nil
	}
	defer unlock()
	if reason := s.whyNotToCopy(former); reason != "" {
		s.Log.Info("the agent starts without the maps of its default directory", "dir", s.DefaultDir, "reason", reason)
		return nil
	}
	err = s.copyFiles(*former)
	if err != nil {
		return err
	}
	s.Log.Info("copied the maps of the default directory, which can now be deleted", "from", s.DefaultDir, "to", s.DataDir)
	s.mark(former)
	return nil
}

// isUnused reports whether no node has run in the data directory.
func (s Start) isUnused() (bool, error) {
	files, err := os.ReadDir(s.DataDir)
	if err != nil {
		return false, err
	}
	for _, file := range files {
		original, _, isAside := strings.Cut(file.Name(), ".aside-")
		if original == statefile.MapsName || isAside && original == statefile.Name {
			return false, nil
		}
	}
	if isMissing(statePath(s.DataDir)) {
		return true, nil
	}
	// A copy that was interrupted has left its state, which names the source. A node removes that.
	return statefile.Peek(s.DataDir).CopiedFrom == s.DefaultDir, nil
}

// noteUsed marks the default directory of an agent whose data directory has its own past. That is
// needed after a crash, or if the agent got the directory under a release that left no mark.
func (s Start) noteUsed() {
	if s.isTrial() || Successor(s.DefaultDir) != "" {
		return
	}
	former, unlock, err := s.openDefault(0)
	if err != nil {
		return // Nothing is copied from such a directory either.
	}
	defer unlock()
	s.Log.Info("the default directory has other maps, which an agent with a used data directory ignores", "dir", s.DefaultDir)
	s.mark(former)
}

// openDefault locks the default directory and returns its state. It fails if a node could not start
// with the files.
func (s Start) openDefault(patience time.Duration) (_ *statefile.State, unlock func(), err error) {
	unlock, err = lock(s.DefaultDir, patience, s.Log)
	if errors.Is(err, durable.ErrLocked) {
		return nil, nil, ErrRunning
	}
	if err != nil {
		return nil, nil, err
	}
	state, err := s.loadDefaultState()
	if err == nil {
		_, err = statefile.InspectMaps(s.DefaultDir, s.Cluster)
	}
	if err != nil {
		unlock()
		return nil, nil, err
	}
	return state, unlock, nil
}

func (s Start) loadDefaultState() (*statefile.State, error) {
	content, err := durable.Load(statePath(s.DefaultDir))
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, durable.ErrDamaged) {
		return emptyState(s.Cluster), nil
	}
	if err != nil {
		return nil, err
	}
	var state statefile.State
	return &state, json.Unmarshal(content, &state)
}

func (s Start) whyNotToCopy(former *statefile.State) string {
	switch {
	case former.Successor != "":
		return "they may be outdated, because an agent has used " + former.Successor + " in their place"
	case s.isTrial():
		return "the data directory is a temporary one"
	}
	return ""
}

// isTrial reports whether the data directory is less lasting than the default one. Tests have such
// directories, and must neither see the maps of their user nor count as their successor.
func (s Start) isTrial() bool {
	return isWithin(s.DataDir, s.TempDir) && !isWithin(s.DefaultDir, s.TempDir)
}

// isWithin reports whether an existing directory is another one, or lies below it.
func isWithin(dir, outer string) bool {
	dir, outer = resolve(dir), resolve(outer)
	rest, err := filepath.Rel(outer, dir)
	return err == nil && filepath.IsLocal(rest)
}

// resolve returns an absolute path without symbolic links, as far as that is possible.
func resolve(path string) string {
	if absolute, err := filepath.Abs(path); err == nil {
		path = absolute
	}
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target
	}
	return path
}

// copyFiles writes the state first, because it says whether the maps are a finished copy. The maps
// then appear in one step, which completes the data directory.
func (s Start) copyFiles(state statefile.State) error {
	state.Members = nil // A start in the default directory would not restore them either.
	state.HasJournal = true
	state.CopiedFrom = s.DefaultDir
	err := storeState(s.DataDir, &state)
	if err != nil {
		return err
	}
	unfinished := mapsPath(s.DataDir) + ".new"
	err = copyFile(mapsPath(s.DefaultDir), unfinished)
	if err != nil {
		_ = os.Remove(unfinished) // If it stays, the next attempt overwrites it.
		return err
	}
	return durable.Rename(unfinished, mapsPath(s.DataDir))
}

func copyFile(from, to string) error {
	in, err := os.Open(filepath.Clean(from))
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.OpenFile(filepath.Clean(to), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	return errors.Join(err, out.Sync(), out.Close())
}

// mark names the data directory in the state of the locked default directory. If that fails, the
// next start tries again.
func (s Start) mark(former *statefile.State) {
	former.Successor = resolve(s.DataDir)
	err := storeState(s.DefaultDir, former)
	if err != nil {
		s.Log.Warn("the default directory cannot be marked as outdated, so a new data directory would get its maps", "error", err)
	}
}

// Successor returns the data directory that an agent has used since the last one ran in a default
// directory, or "".
func Successor(defaultDir string) string { return statefile.Peek(defaultDir).Successor }
