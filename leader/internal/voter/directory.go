package voter

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"syscall"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/selkie-go/selkie/leader/internal/store"
	"github.com/selkie-go/selkie/leader/internal/wire"
)

const (
	reopenAfter = 5 * time.Second
	// retirementShown is how long a retirement is reported, so that people and alerts can notice it.
	retirementShown = 10 * time.Minute
)

var (
	errCopied  = errors.New("the directory was copied or restored from a backup")
	errForeign = errors.New("the directory belongs to another member")
)

// isMisconfigured reports whether an error from opening a directory needs the operator, and will not pass by itself.
func isMisconfigured(err error) bool {
	for _, kind := range []error{store.ErrLocked, store.ErrVersion, errForeign, fs.ErrPermission, syscall.ENOTDIR, syscall.EROFS} {
		if errors.Is(err, kind) {
			return true
		}
	}
	return false
}

// A directory opens the store, and decides what follows when it fails.
type directory struct {
	path        string
	name        string // of this member
	isNameFixed bool   // votes belong to names, so a directory must not change hands
	disk        store.Disk
	log         *slog.Logger

	store    *store.Store   // nil while the directory cannot be used
	identity store.Identity // the last one known

	mustRetire bool // the file must be set aside before it is opened again
	reopenAt   time.Time
	problem    string
	shownUntil time.Time
}

func (d *directory) open() error {
	if d.mustRetire {
		if err := store.Retire(d.path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		d.mustRetire = false
	}
	s, err := store.Open(d.path, d.disk)
	if err != nil {
		return err
	}
	id := s.Identity()
	switch isRenamed := id.Name != wire.Shorten(d.name); {
	case isRenamed && id.Group != 0 && d.isNameFixed:
		s.Close()
		return fmt.Errorf("%w, %q: if it was copied, delete the copy", errForeign, id.Name)
	case id.ID == 0 || isRenamed && id.Group == 0:
		id.ID = wire.NewVoterID()
	}
	id.Name = wire.Shorten(d.name)
	if err := s.SetIdentity(id); err != nil { // this also shows whether the disk has recovered
		s.Close()
		return err
	}
	d.store, d.identity = s, id
	return nil
}

// join empties the log for another group. The voter keeps its identity, which is new to that group.
func (d *directory) join(group wire.GroupID, replaces []wire.GroupID, first *pb.Snapshot) error {
	id := d.identity
	id.Group, id.Replaces = group, replaces
	if err := d.store.Reset(id, first); err != nil {
		return err
	}
	d.identity = id
	return nil
}

func (d *directory) close() {
	if d.store != nil {
		d.store.Close()
		d.store = nil
	}
}

// fail records why the directory was closed. After an error of the disk the directory still has every promise that the
// voter made, so it is opened again later. If it may lack some, it is retired, and the member becomes a new voter.
func (d *directory) fail(err error, isUntrusted bool) {
	now := time.Now()
	if isUntrusted {
		d.log.Error("a voter retires", "dir", d.path, "error", err)
		d.mustRetire, d.identity, d.reopenAt = true, store.Identity{}, now.Add(tickInterval)
		d.problem = fmt.Sprintf("The voter in %s has retired, because %v. Its file is kept as %s, and this member is a new voter.",
			d.path, err, store.RetiredFile)
		d.shownUntil = now.Add(retirementShown)
		return
	}
	d.problem = fmt.Sprintf("This member does not vote, because it cannot use %s: %v. It tries again every %v.", d.path, err, reopenAfter)
	d.reopenAt = now.Add(reopenAfter)
	d.shownUntil = now.Add(2 * reopenAfter) // a disk that is almost full works for a moment after each try
}

func (d *directory) isDue() bool { return !time.Now().Before(d.reopenAt) }

// trouble returns the text of the problem, or the empty string.
func (d *directory) trouble() string {
	if time.Now().After(d.shownUntil) {
		return ""
	}
	return d.problem
}
