package voter

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"slices"
	"syscall"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/selkie-go/selkie/leader/internal/store"
	"github.com/selkie-go/selkie/leader/internal/wire"
)

const (
	reopenAfter = 5 * time.Second
	// retirementShown is how long a discarded Raft database is reported, so that people and alerts
	// can notice it.
	retirementShown = 10 * time.Minute
	// Writes that take longer than slowWrite endanger elections and renewals. They are reported for
	// slownessShown.
	slowWrite     = 400 * time.Millisecond
	slownessShown = 30 * time.Second
)

var (
	errCopied  = errors.New("the directory was damaged, copied or restored from a backup")
	errForeign = errors.New("the directory belongs to another member")
)

// ForeignError returns the error for a directory that has another owner.
func ForeignError(owner string) error {
	return fmt.Errorf("%w, %q: if it is a copy or this member was renamed, delete it, and the member becomes a new voter", errForeign, owner)
}

// isMisconfigured reports whether an error from opening a directory needs the operator, and will
// not pass by itself.
func isMisconfigured(err error) bool {
	kinds := []error{store.ErrLocked, store.ErrVersion, errForeign, fs.ErrPermission, syscall.ENOTDIR, syscall.EROFS}
	return slices.ContainsFunc(kinds, func(kind error) bool { return errors.Is(err, kind) })
}

// A directory opens the store, and decides whether to reopen or discard it after a failure.
type directory struct {
	path        string
	name        string // name is the name of this member.
	isNameFixed bool   // With a list of voters, votes belong to names, so a directory must not change hands.
	disk        store.Disk
	log         *slog.Logger

	store    *store.Store   // store is nil while the directory cannot be used.
	identity store.Identity // identity keeps its value while the store is closed.

	mustRetire bool // The file must be set aside before the directory is opened again.
	reopenAt   time.Time
	wasSlow    bool // The latest write was slow.
	staysSlow  bool // The latest two writes were slow.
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
		return ForeignError(id.Name)
	case id.ID == 0 || (isRenamed && id.Group == 0):
		id.ID = wire.NewVoterID()
	}
	id.Name = wire.Shorten(d.name)
	if err := s.SetIdentity(id); err != nil { // This write also shows whether the disk has recovered.
		s.Close()
		return err
	}
	d.store = s
	d.identity = id
	return nil
}

// join empties the log for another group. The voter keeps its identity, which is new to that group.
func (d *directory) join(group wire.GroupID, replaces []wire.GroupID, first *pb.Snapshot) error {
	id := d.identity
	id.Group = group
	id.Replaces = replaces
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

// fail records why the directory was closed. After an I/O error it still holds every vote and
// acknowledged entry, so it is reopened later. If it may have lost some, its file is set aside, and
// the member gets a new voter ID.
func (d *directory) fail(err error, isUntrusted bool) {
	now := time.Now()
	if isUntrusted {
		d.log.Error("a voter retires", "dir", d.path, "error", err)
		d.mustRetire = true
		d.identity = store.Identity{}
		d.reopenAt = now.Add(tickInterval)
		d.problem = fmt.Sprintf("The voter in %s has retired, because %v. This member is now a new voter, and the old file, if any, is kept as %s.",
			d.path, err, store.RetiredFile)
		d.shownUntil = now.Add(retirementShown)
		return
	}
	d.problem = fmt.Sprintf("This member does not vote, because it cannot use %s: %v. It tries again every %v.", d.path, err, reopenAfter)
	d.reopenAt = now.Add(reopenAfter)
	d.shownUntil = now.Add(2 * reopenAfter) // A disk that is almost full works for a moment after each try.
}

// noteWrite reports a disk that was slow twice in a row. ran is the part of took in which the
// process was not paused. A voter that keeps pausing is slow too, but its disk is not to blame.
func (d *directory) noteWrite(took, ran time.Duration) {
	until := time.Now().Add(slownessShown)
	d.staysSlow = d.wasSlow && took > slowWrite
	if d.staysSlow && ran > slowWrite && until.After(d.shownUntil) {
		d.problem = fmt.Sprintf("Leases may be lost, because the disk is slow: a write to %s took %v.", d.path, ran.Round(10*time.Millisecond))
		d.shownUntil = until
	}
	d.wasSlow = took > slowWrite
}

func (d *directory) trouble() string {
	if time.Now().After(d.shownUntil) {
		return ""
	}
	return d.problem
}
