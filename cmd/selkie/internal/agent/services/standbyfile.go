package services

import (
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"sync"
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
//
// The file also says which instances are replicas, whose label ro is not hidden. An instance must
// have had that label since its first request, and never a lease. So whatever release 0.12 has
// written is no replica, and that release drops the mark, because it finds a label missing.

const (
	standbyFileName = "standbys"
	// maxStandbys is how many instances are remembered. It leaves room for those that are gone.
	maxStandbys = 4 * maxServices
	// standbyDiskTime is how long a request for a lease waits for the file to be written.
	standbyDiskTime = time.Second / 2
)

// A savedStandby is what is remembered of one instance.
type savedStandby struct {
	key       instanceKey
	hidden    string // These labels are left to the holder.
	isReplica bool
}

// A standbyFile has the instances that have contended for a lease with labels, or have held one,
// also in earlier runs of the agent. It is safe for concurrent use.
type standbyFile struct {
	path string // Nothing is saved if path is empty.
	log  *slog.Logger
	// isLost says that the file could not be read, so any instance may have held a lease.
	isLost bool

	mu        sync.Mutex
	instances []savedStandby // The latest change comes last.
	isUnsaved bool           // No write that is running or has succeeded has the latest change.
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
	if err != nil {
		f.isLost = true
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
			f.instances = append(f.instances, savedStandby{key: keyOf(s), hidden: s.Labels, isReplica: saved.IsReplica})
		}
	}
	return nil
}

// leaseLabels returns those of an instance's labels that it had at its latest request for a lease,
// without the one that it serves as a replica.
func (f *standbyFile) leaseLabels(s selkie.Service) string {
	f.mu.Lock()
	defer f.mu.Unlock()
	saved, _ := f.find(keyOf(s))
	remembered := strings.Split(saved.hidden, ",")
	isNew := func(label string) bool { return !slices.Contains(remembered, label) }
	return strings.Join(slices.DeleteFunc(strings.Split(s.Labels, ","), isNew), ",")
}

// isReplica reports whether an instance may serve the label ro while it waits for its lease. None
// may unless a grant would be remembered.
func (f *standbyFile) isReplica(s selkie.Service) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	saved, _ := f.find(keyOf(s))
	return saved.isReplica && hasLabel(s, servicetag.ReadLabel) && f.path != "" && !f.hasFailed
}

func hasLabel(s selkie.Service, label string) bool {
	return slices.Contains(strings.Split(s.Labels, ","), label)
}

func (f *standbyFile) find(key instanceKey) (_ savedStandby, isKnown bool) {
	for _, s := range f.instances {
		if s.key == key {
			return s, true
		}
	}
	return savedStandby{}, false
}

// A leaseStep is how far a request for a lease has come.
type leaseStep uint8

const (
	requested leaseStep = iota
	obtained
)

// remember replaces the labels of some instances, and saves any change. It waits for the disk only
// briefly, so that a hung one costs no lease. The next call repeats a write that has failed.
func (f *standbyFile) remember(instances []selkie.Service, step leaseStep) {
	if !f.update(instances, step) {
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
func (f *standbyFile) update(instances []selkie.Service, step leaseStep) (mustSave bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, s := range instances {
		old, isKnown := f.find(keyOf(s))
		if !isKnown && s.Labels == "" && step == requested {
			continue
		}
		hasNeverHeld := step == requested && (old.isReplica || !isKnown && !f.isLost)
		next := savedStandbyOf(s, hasNeverHeld)
		if next == old {
			continue
		}
		f.instances = slices.DeleteFunc(f.instances, func(other savedStandby) bool { return other == old })
		f.instances = append(f.instances, next)
		f.isUnsaved = true
	}
	f.instances = f.instances[max(0, len(f.instances)-maxStandbys):]
	if f.path == "" || !f.isUnsaved || f.isWriting {
		return false
	}
	f.isWriting = true
	return true
}

func savedStandbyOf(s selkie.Service, hasNeverHeld bool) savedStandby {
	if !hasNeverHeld || !hasLabel(s, servicetag.ReadLabel) {
		return savedStandby{key: keyOf(s), hidden: s.Labels}
	}
	hidden := slices.DeleteFunc(strings.Split(s.Labels, ","), func(label string) bool { return label == servicetag.ReadLabel })
	return savedStandby{key: keyOf(s), hidden: strings.Join(hidden, ","), isReplica: true}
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

func (f *standbyFile) write(instances []savedStandby) error {
	all := make([]Saved, len(instances))
	for i, s := range instances {
		all[i] = Saved{Name: s.key.name, Addr: servicetag.Format(s.key.addr, ""), Labels: s.hidden, IsReplica: s.isReplica}
	}
	return writeInstances(f.path, all)
}
