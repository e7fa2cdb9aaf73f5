package services

import (
	"log/slog"
	"path/filepath"
	"slices"
	"sync/atomic"
)

// This file remembers which configured instances have had a server, so that a dead one stays
// withheld after its agent or its machine has restarted.

const listenerFileName = "listeners"

// A listenerFile saves those instances. Only one goroutine at a time may call it.
type listenerFile struct {
	path string // Nothing is saved if path is empty.
	log  *slog.Logger

	// While isWriting is set, the goroutine that writes owns the fields below it.
	isWriting atomic.Bool
	saved     []Saved
	hasFailed bool // The latest write has failed, which has been logged.
}

// openListenerFile reads the file in a directory. Neither needs to exist, and dir may be empty.
func openListenerFile(dir string, log *slog.Logger) *listenerFile {
	f := &listenerFile{log: log}
	if dir == "" {
		return f
	}
	f.path = filepath.Join(dir, listenerFileName)
	var err error
	f.saved, err = readInstances(f.path)
	if err != nil {
		log.Warn("it is no longer known which servers have listened, so dead ones are listed", "error", err)
	}
	return f
}

// save begins to write the instances if they have changed, and does not wait for the disk. A later
// call makes up for a write that is skipped or fails.
func (f *listenerFile) save(instances []Saved) {
	if f.path == "" || f.isWriting.Load() || slices.Equal(instances, f.saved) {
		return
	}
	f.isWriting.Store(true)
	go func() {
		defer f.isWriting.Store(false)
		err := writeInstances(f.path, instances)
		if err == nil {
			f.saved = instances
		} else if !f.hasFailed {
			f.log.Warn("it is not saved which servers have listened, so dead ones are listed after a restart", "error", err)
		}
		f.hasFailed = err != nil
	}()
}
