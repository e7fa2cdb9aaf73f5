// Package store keeps a voter's identity and Raft's state in a directory.
//
// The directory has one bbolt file. Its bucket "state" has the keys "version", "identity", "hard"
// and "snapshot", and its bucket "log" has the entries after the snapshot, under their big-endian
// index. The version is a decimal number, the identity is JSON, and the other values are Raft's
// protocol buffers. Each value is followed by a CRC-32C of the key and the value, because bbolt
// does not check its data.
package store

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"

	"go.etcd.io/bbolt"
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/selkie-go/selkie/leader/internal/wire"
)

// The files of a directory.
const (
	File        = "raft.db"
	RetiredFile = "raft.db.retired" // RetiredFile is the latest file that Retire has set aside.
)

// The reasons why a directory cannot be opened, apart from errors of the operating system.
var (
	ErrDamaged = errors.New("the directory is damaged")
	ErrLocked  = errors.New("another voter is using the directory")
	ErrVersion = errors.New("the directory was written by a later release")
)

// An Identity says whose directory this is.
type Identity struct {
	ID       wire.VoterID   `json:"id"`
	Name     string         `json:"name"`
	Group    wire.GroupID   `json:"group,omitzero"`
	Replaces []wire.GroupID `json:"replaces,omitzero"`
}

type identityOutline struct {
	Replaces wire.Length `json:"replaces"`
}

func (o identityOutline) Check() error { return o.Replaces.AtMost(wire.MaxReplaces, "replaced groups") }

// A Disk lets the caller observe writes and inject failures.
type Disk struct {
	// BeforeWrite is called before each write. If it returns an error, the write fails with that
	// error.
	BeforeWrite func() error
	// NoSync leaves out fsync. It is for tests in virtual time, which write thousands of times a
	// second.
	NoSync bool
}

// A Store is an open directory, with a copy in memory that Raft reads. After an error it must be
// closed.
type Store struct {
	db       *bbolt.DB
	file     *os.File // file underlies db, and is kept so that it can be closed after a panic of bbolt.
	identity Identity
	log      *raft.MemoryStorage
	hard     *pb.HardState // hard is the latest state, whose commit index may be ahead of the disk.
	// previous is the index of the latest snapshot. The next one discards the entries up to it from
	// memory, so a follower that is a little behind needs no snapshot.
	previous uint64
	disk     Disk
}

// Open opens a directory, and creates it if it does not exist. The identity of a new directory is
// zero.
func Open(dir string, disk Disk) (*Store, error) {
	s := &Store{log: raft.NewMemoryStorage(), hard: &pb.HardState{}, disk: disk}
	if err := s.guard(func() error { return s.open(dir) }); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// Peek reads a directory's identity from a temporary copy of its database. It returns zero on
// failure.
func Peek(dir string) Identity {
	temp, err := os.MkdirTemp("", "selkie-voter")
	if err != nil {
		return Identity{}
	}
	defer os.RemoveAll(temp)
	if content, err := os.ReadFile(filepath.Join(dir, File)); err == nil && os.WriteFile(filepath.Join(temp, File), content, 0o600) == nil {
		if s, err := Open(temp, Disk{NoSync: true}); err == nil {
			defer s.Close()
			return s.identity
		}
	}
	return Identity{}
}

// Retire sets the file of a closed directory aside, so that the next Open finds a new one.
func Retire(dir string) error {
	if err := os.Rename(filepath.Join(dir, File), filepath.Join(dir, RetiredFile)); err != nil {
		return err
	}
	return syncDir(dir)
}

// Close releases the directory. Everything that matters is on the disk already.
func (s *Store) Close() {
	switch {
	case s.db != nil:
		s.db.Close()
	case s.file != nil:
		s.file.Close()
	}
}

// Check returns an error if somebody has deleted or replaced the file, which the operating system
// does not report.
func (s *Store) Check() error {
	named, err := os.Stat(s.file.Name())
	opened, errOpened := s.file.Stat()
	if errors.Is(err, fs.ErrNotExist) || (err == nil && errOpened == nil && !os.SameFile(named, opened)) {
		return fmt.Errorf("%w: its file was deleted or replaced", ErrDamaged)
	}
	return nil
}

// Identity returns the stored identity.
func (s *Store) Identity() Identity { return s.identity }

// Log returns what Raft reads. Reset replaces it.
func (s *Store) Log() raft.Storage { return s.log }

// SetIdentity stores an identity, and keeps the log.
func (s *Store) SetIdentity(id Identity) error {
	err := s.write(func(tx writer) error { return tx.putIdentity(id) })
	if err == nil {
		s.identity = id
	}
	return err
}

// Reset stores an identity and discards the log, in one step. The new log begins with a snapshot,
// unless that is nil.
func (s *Store) Reset(id Identity, first *pb.Snapshot) error {
	first = pb.EnsureSnapshot(first)
	hard := &pb.HardState{Term: new(first.GetMetadata().GetTerm()), Commit: new(first.GetMetadata().GetIndex())}
	err := s.write(func(tx writer) error {
		return errors.Join(tx.putIdentity(id), tx.put(keyHard, hard), tx.put(keySnapshot, first), tx.deleteEntries(0, lastIndex))
	})
	if err != nil {
		return err
	}
	s.identity = id
	s.log = raft.NewMemoryStorage()
	s.previous = 0
	return s.remember(hard, first, nil)
}

// Save stores the state in rd. The commit index is written only with a new term, vote, snapshot or
// change of the voters. The index shares bbolt pages with the snapshot, which every renewal would
// otherwise write again.
func (s *Store) Save(rd raft.Ready) error {
	hard, hasSnapshot := s.hard, !raft.IsEmptySnap(rd.Snapshot)
	if !raft.IsEmptyHardState(rd.HardState) {
		hard = rd.HardState
	}
	isChange := func(e *pb.Entry) bool { return e.GetType() != pb.EntryNormal }
	needsHard := hasSnapshot || hard.GetTerm() != s.hard.GetTerm() || hard.GetVote() != s.hard.GetVote() || slices.ContainsFunc(rd.Entries, isChange)
	if rd.MustSync || hasSnapshot {
		err := s.write(func(tx writer) error {
			if hasSnapshot {
				if err := errors.Join(tx.put(keySnapshot, rd.Snapshot), tx.deleteEntries(0, lastIndex)); err != nil {
					return err
				}
			}
			if !needsHard {
				return tx.putEntries(rd.Entries)
			}
			return errors.Join(tx.put(keyHard, hard), tx.putEntries(rd.Entries))
		})
		if err != nil {
			return err
		}
	}
	return s.remember(hard, rd.Snapshot, rd.Entries)
}

// Compact replaces the entries up to an applied index by a snapshot.
func (s *Store) Compact(index uint64, conf *pb.ConfState, data []byte) error {
	snapshot, err := s.log.CreateSnapshot(index, conf, data)
	if err != nil {
		return err
	}
	err = s.write(func(tx writer) error {
		return errors.Join(tx.put(keyHard, s.hard), tx.put(keySnapshot, snapshot), tx.deleteEntries(0, index))
	})
	if err != nil {
		return err
	}
	if err := s.log.Compact(s.previous); err != nil && !errors.Is(err, raft.ErrCompacted) {
		return err
	}
	s.previous = index
	return nil
}

// remember updates the copy in memory that Raft reads.
func (s *Store) remember(hard *pb.HardState, snapshot *pb.Snapshot, entries []*pb.Entry) error {
	if !raft.IsEmptySnap(snapshot) {
		if err := s.log.ApplySnapshot(snapshot); err != nil {
			return err
		}
	}
	s.hard = hard
	s.previous = max(s.previous, snapshot.GetMetadata().GetIndex())
	return errors.Join(s.log.SetHardState(hard), s.log.Append(entries))
}

// write runs a transaction, and returns when it is on the disk.
func (s *Store) write(change func(writer) error) error {
	if err := s.disk.BeforeWrite(); err != nil {
		return err
	}
	return s.guard(func() error { return update(s.db, change) })
}

// guard turns the panics and memory faults that a damaged file causes in bbolt into an error.
func (s *Store) guard(f func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("%w: its file cannot be read (%v)", ErrDamaged, cause)
			s.db = nil // bbolt may still hold its locks, so closing it could block forever.
		}
	}()
	return f()
}

// syncDir makes the names in a directory durable. Windows has no such call, and needs none.
func syncDir(dir string) error {
	if runtime.GOOS == "windows" {
		return nil
	}
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer f.Close()
	return f.Sync()
}
