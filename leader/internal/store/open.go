package store

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/selkie-go/selkie/leader/internal/raftwire"
	"github.com/selkie-go/selkie/leader/internal/wire"
)

func (s *Store) open(dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	path := filepath.Join(dir, File)
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		if err := create(path); err != nil {
			return err
		}
	}
	var err error
	s.db, err = bbolt.Open(path, 0o600, &bbolt.Options{
		Timeout: time.Millisecond,
		NoSync:  s.disk.NoSync,
		OpenFile: func(name string, flag int, mode os.FileMode) (file *os.File, err error) {
			s.file, err = os.OpenFile(name, flag, mode)
			return s.file, err
		},
	})
	var errno syscall.Errno
	switch {
	case errors.Is(err, bolterrors.ErrTimeout):
		return ErrLocked
	case errors.As(err, &errno):
		return err
	case err != nil:
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return s.db.View(s.load)
}

// create writes a database that holds only the format version. The file is renamed into place once
// complete, so a crash or a full disk cannot leave one that looks damaged.
func create(path string) error {
	temporary := path + ".new"
	if err := os.Remove(temporary); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	db, err := bbolt.Open(temporary, 0o600, &bbolt.Options{Timeout: time.Millisecond})
	if err != nil {
		return err
	}
	err = update(db, func(w writer) error { return putValue(w.state, keyVersion, []byte(version)) })
	if err := errors.Join(err, db.Close()); err != nil {
		return err
	}
	if err := os.Rename(temporary, path); err != nil {
		return err
	}
	dir := filepath.Dir(path)
	_ = syncDir(filepath.Dir(dir)) // The parent directory need not be readable.
	return syncDir(dir)
}

func (s *Store) load(tx *bbolt.Tx) error {
	if err := checkPages(tx, s.file); err != nil {
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	state, log := tx.Bucket(bucketState), tx.Bucket(bucketLog)
	if state == nil {
		return fmt.Errorf("%w: its file has no version", ErrDamaged)
	}
	stored, err := checkValue(keyVersion, state.Get(keyVersion))
	if err != nil {
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	if string(stored) != version {
		return fmt.Errorf("%w: it has version %.20q, and this release reads version %s", ErrVersion, stored, version)
	}
	if err := s.loadState(state, log); err != nil {
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return nil
}

func (s *Store) loadState(state, log *bbolt.Bucket) error {
	if log == nil {
		return errors.New("its log is missing")
	}
	hard, snapshot := &pb.HardState{}, &pb.Snapshot{}
	err := state.ForEach(func(key, stored []byte) error {
		value, err := checkValue(key, stored)
		switch {
		case err != nil:
			return err
		case string(key) == string(keyIdentity):
			return wire.Decode(value, &identityOutline{}, &s.identity)
		case string(key) == string(keyHard):
			return proto.Unmarshal(value, hard)
		case string(key) == string(keySnapshot):
			snapshot, err = raftwire.DecodeSnapshot(value)
		}
		return err
	})
	if err != nil {
		return err
	}
	if s.identity.Group != 0 && (state.Get(keyHard) == nil || state.Get(keySnapshot) == nil) {
		return errors.New("a part of its state is missing")
	}
	first := snapshot.GetMetadata().GetIndex()
	entries, err := loadEntries(log, first)
	if err != nil {
		return err
	}
	if last := first + uint64(len(entries)); hard.GetCommit() < first || hard.GetCommit() > last {
		return fmt.Errorf("its commit index %d is not in its log, which goes from %d to %d", hard.GetCommit(), first, last)
	}
	return s.remember(hard, snapshot, entries)
}

// loadEntries returns the log, which must continue without a gap after an index.
func loadEntries(log *bbolt.Bucket, index uint64) (entries []*pb.Entry, err error) {
	err = log.ForEach(func(key, stored []byte) error {
		value, err := checkValue(key, stored)
		if err != nil {
			return err
		}
		entry := &pb.Entry{}
		if err := proto.Unmarshal(value, entry); err != nil {
			return err
		}
		index++
		if entry.GetIndex() != index {
			return fmt.Errorf("its log lacks entry %d", index)
		}
		entries = append(entries, entry)
		return nil
	})
	return entries, err
}
