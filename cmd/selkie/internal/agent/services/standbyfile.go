package services

import (
	"errors"
	"io/fs"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/servicetag"
)

// This file remembers the labels with which instances have contended for a lease.
//
// An agent that has just started cannot tell a replaced primary rw.db from a replica ro.db until
// its job asks for the lease. It announces the remembered labels as [selkie.Service.LeaseLabels],
// so that another member's lease hides them meanwhile. The instance itself is still announced,
// because its service may have ceased to follow a lease.

const (
	standbyFileName = "standbys"
	// maxStandbys is how many instances are remembered. It leaves room for those that are gone.
	maxStandbys = 4 * maxServices
	// standbyDiskTime is how long a request for a lease waits for the file to be written.
	standbyDiskTime = time.Second / 2
)

// A standbyFile has the labelled instances that requests for leases have named, also in earlier
// runs of the agent. It is safe for concurrent use.
type standbyFile struct {
	path string // Nothing is saved if path is empty.
	log  *slog.Logger

	mu        sync.Mutex
	instances []selkie.Service // The latest change comes last.
	isUnsaved bool             // No write that is running or has succeeded has the latest change.
	isWriting bool
	hasFailed bool // The latest write has failed, which has been logged.
}

// openStandbyFile reads the file in a directory. Neither needs to exist, and dir may be empty.
func openStandbyFile(dir string, log *slog.Logger) *standbyFile {
	f := &standbyFile{log: log}
	if dir == "" {
		return f
	}
	f.path = filepath.Join(dir, standbyFileName)
	err := f.load()
	if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ENOTDIR) {
		log.Warn("the labels that have followed a lease are lost, so they get calls until their jobs start", "error", err)
	}
	return f
}

func (f *standbyFile) load() error {
	all, err := readInstances(f.path)
	if err != nil {
		return err
	}
	for _, saved := range all {
		if s, ok := saved.Service(); ok {
			f.instances = append(f.instances, s)
		}
	}
	return nil
}

// leaseLabels returns those of an instance's labels that it had at its latest request for a lease.
func (f *standbyFile) leaseLabels(s selkie.Service) string {
	f.mu.Lock()
	defer f.mu.Unlock()
	remembered := strings.Split(f.labelsOf(keyOf(s)), ",")
	isNew := func(label string) bool { return !slices.Contains(remembered, label) }
	return strings.Join(slices.DeleteFunc(strings.Split(s.Labels, ","), isNew), ",")
}

func (f *standbyFile) labelsOf(key instanceKey) string {
	for _, s := range f.instances {
		if keyOf(s) == key {
			return s.Labels
		}
	}
	return ""
}

// remember replaces the labels of some instances, and saves any change. It waits for the disk only
// briefly, so that a hung one costs no lease. The next call repeats a write that has failed.
func (f *standbyFile) remember(instances []selkie.Service) {
	if !f.update(instances) {
		return
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		f.save()
	}()
	select {
	case <-done:
	case <-time.After(standbyDiskTime):
	}
}

// update changes the list in memory, and reports whether the caller must call save.
func (f *standbyFile) update(instances []selkie.Service) (mustSave bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, s := range instances {
		if f.labelsOf(keyOf(s)) == s.Labels {
			continue
		}
		f.instances = slices.DeleteFunc(f.instances, func(old selkie.Service) bool { return keyOf(old) == keyOf(s) })
		if s.Labels != "" {
			f.instances = append(f.instances, s)
		}
		f.isUnsaved = true
	}
	f.instances = f.instances[max(0, len(f.instances)-maxStandbys):]
	if f.path == "" || !f.isUnsaved || f.isWriting {
		return false
	}
	f.isWriting = true
	return true
}

// save writes the file until it has the latest change, or a write fails.
func (f *standbyFile) save() {
	f.mu.Lock()
	defer f.mu.Unlock()
	defer func() { f.isWriting = false }()
	for f.isUnsaved {
		f.isUnsaved = false
		instances := slices.Clone(f.instances)
		f.mu.Unlock()
		err := f.write(instances)
		f.mu.Lock()

		if err != nil && !f.hasFailed {
			f.log.Warn("the labels that follow a lease are not saved, so after a restart they get calls until their jobs start", "error", err)
		}
		f.hasFailed = err != nil
		if f.hasFailed {
			f.isUnsaved = true
			return
		}
	}
}

func (f *standbyFile) write(instances []selkie.Service) error {
	all := make([]Saved, len(instances))
	for i, s := range instances {
		all[i] = Saved{Name: s.Name, Addr: servicetag.Format(s.Addr, ""), Labels: s.Labels}
	}
	return writeInstances(f.path, all)
}
