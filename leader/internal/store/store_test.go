package store

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
)

var quickDisk = Disk{BeforeWrite: func() error { return nil }, NoSync: true}

func open(t *testing.T, dir string) *Store {
	t.Helper()
	s, err := Open(dir, quickDisk)
	assert.Must(t, err)
	t.Cleanup(s.Close)
	return s
}

func snapshotAt(index uint64) *pb.Snapshot {
	metadata := &pb.SnapshotMetadata{Index: &index, Term: new(uint64(1)), ConfState: &pb.ConfState{Voters: []uint64{7}}}
	return &pb.Snapshot{Data: []byte("table"), Metadata: metadata}
}

// appended returns a Ready with the entries from one index to another, which commits those before
// them.
func appended(term, from, to uint64) raft.Ready {
	rd := raft.Ready{HardState: &pb.HardState{Term: &term, Commit: new(from - 1)}, MustSync: true}
	for index := from; index <= to; index++ {
		rd.Entries = append(rd.Entries, &pb.Entry{Term: &term, Index: new(index), Data: make([]byte, 100)})
	}
	return rd
}

// summary describes the contents of a store, with the term of each entry after the snapshot.
func summary(s *Store) string {
	snapshot, _ := s.Log().Snapshot()
	last, _ := s.Log().LastIndex()
	index := snapshot.GetMetadata().GetIndex()
	var terms strings.Builder
	if last > index {
		entries, _ := s.Log().Entries(index+1, last+1, math.MaxUint64)
		for _, entry := range entries {
			fmt.Fprint(&terms, entry.GetTerm())
		}
	}
	return fmt.Sprintf("%v term %d commit %d %q at %d, then %s", s.Identity(), s.hard.GetTerm(), s.hard.GetCommit(), snapshot.GetData(), index, &terms)
}

func TestEachChangeSurvivesARestart(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "new", "dir")
	s := open(t, dir)
	for _, step := range []struct {
		change func() error
		want   string
	}{
		{func() error { return s.SetIdentity(Identity{ID: 7, Name: "a"}) }, `{7 a 0 []} term 0 commit 0 "" at 0, then `},
		{func() error { return s.Reset(Identity{ID: 7, Group: 9}, snapshotAt(1)) }, `{7  9 []} term 1 commit 1 "table" at 1, then `},
		{func() error { return s.Save(appended(2, 2, 8)) }, `{7  9 []} term 2 commit 1 "table" at 1, then 2222222`},
		{func() error { return s.Save(appended(3, 5, 6)) }, `{7  9 []} term 3 commit 4 "table" at 1, then 22233`},
		{func() error { return s.Compact(3, nil, []byte("later")) }, `{7  9 []} term 3 commit 4 "later" at 3, then 233`},
		{func() error {
			rd := appended(4, 21, 22)
			rd.Snapshot = snapshotAt(20)
			return s.Save(rd)
		}, `{7  9 []} term 4 commit 20 "table" at 20, then 44`},
		{func() error { return s.Reset(Identity{ID: 7, Group: 10}, nil) }, `{7  10 []} term 0 commit 0 "" at 0, then `},
	} {
		assert.Must(t, step.change())
		assert.Equal(t, "the contents", summary(s), step.want)
		s.Close()
		s = open(t, dir)
		assert.Equal(t, "the contents after a restart", summary(s), step.want)
	}
}

func TestALaterVersionIsRefused(t *testing.T) {
	dir := t.TempDir()
	s := open(t, dir)
	assert.Must(t, s.write(func(w writer) error { return putValue(w.state, keyVersion, []byte("2")) }))
	s.Close()
	_, err := Open(dir, quickDisk)
	assert.WantError(t, "Open", err, ErrVersion)
}

// A damaged file may also open as it was, or as it was before the last write, to which bbolt falls
// back.
func TestDamageIsFoundAndNeverPanics(t *testing.T) {
	long.Only(t)
	if runtime.GOOS == "windows" {
		t.Skip("a file that bbolt has panicked on stays mapped, so the test could not remove it")
	}
	dir := t.TempDir()
	s := open(t, dir)
	assert.Must(t, s.Reset(Identity{ID: 7, Group: 9}, snapshotAt(1)))
	assert.Must(t, s.Save(appended(2, 2, 100)))
	before := summary(s)
	assert.Must(t, s.Save(appended(3, 90, 120)))
	after := summary(s)
	s.Close()
	path := filepath.Join(dir, File)
	whole, err := os.ReadFile(path)
	assert.Must(t, err)

	random, found := rand.New(rand.NewPCG(1, 1)), 0
	for round := range 600 {
		damaged := append([]byte(nil), whole...)
		switch at := random.IntN(len(damaged)); round % 4 {
		case 0:
			damaged = damaged[:at*min(round, 1)]
		case 1:
			damaged[at] ^= 1 << random.IntN(8)
		case 2:
			damaged[at/4096*4096+at%64] ^= 1 << random.IntN(8) // the header of a page
		case 3:
			clear(damaged[at/512*512:][:512])
		}
		assert.Must(t, os.Remove(path))
		assert.Must(t, os.WriteFile(path, damaged, 0o600))
		s, err := Open(dir, quickDisk)
		if errors.Is(err, ErrDamaged) {
			found++
			continue
		}
		assert.Must(t, err)
		if got := summary(s); got != before && got != after {
			t.Errorf("round %d opened as %s", round, got)
		}
		assert.Must(t, s.Save(appended(4, 101, 101)))
		s.Close()
	}
	assert.Equal(t, "much damage was found", found > 100, true)
}
