package store

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/leader/internal/wire"
)

func encode(t testing.TB, m proto.Message) []byte {
	t.Helper()
	encoded, err := proto.Marshal(m)
	assert.Must(t, err)
	return encoded
}

// reload reads the file of an open store as Open would. The result shares that file, and must not
// be closed.
func reload(s *Store) (*Store, error) {
	loaded := &Store{db: s.db, log: raft.NewMemoryStorage(), hard: &pb.HardState{}, disk: s.disk}
	return loaded, s.db.View(loaded.load)
}

func TestARecordWithALongListIsRefusedBeforeItIsDecoded(t *testing.T) {
	const elements = 1 << 17
	snapshot := snapshotAt(1)
	snapshot.Metadata.ConfState.Voters = make([]uint64, elements)
	for key, value := range map[string][]byte{
		"identity": []byte(`{"replaces":[` + strings.Repeat("0,", elements) + `0]}`),
		"snapshot": encode(t, snapshot),
	} {
		s := open(t, t.TempDir())
		assert.Must(t, s.Reset(Identity{ID: 7, Group: 9}, snapshotAt(1)))
		assert.Must(t, s.write(func(w writer) error { return putValue(w.state, []byte(key), value) }))
		var err error
		assert.AtMost(t, "the bytes allocated for the "+key, assert.Allocated(func() { _, err = reload(s) }), len(value))
		assert.WantError(t, key, err, ErrDamaged)
	}
}

// FuzzRecords loads records that have valid checksums, so that the fuzzer gets past those. An empty
// input stands for a missing record. TestDamageIsFoundAndNeverPanics covers the pages of bbolt
// around the records.
func FuzzRecords(f *testing.F) {
	rd := appended(2, 2, 3)
	identity := wire.Encode(Identity{ID: 7, Name: "a", Group: 9, Replaces: []wire.GroupID{8}})
	f.Add(identity, encode(f, rd.HardState), encode(f, snapshotAt(1)), encode(f, rd.Entries[0]), encode(f, rd.Entries[1]))
	f.Add(wire.Encode(Identity{ID: 7}), []byte{}, []byte{}, []byte{}, []byte{})
	s, err := Open(f.TempDir(), quickDisk)
	assert.Must(f, err)
	f.Cleanup(s.Close)
	f.Fuzz(func(t *testing.T, identity, hard, snapshot, first, second []byte) {
		assert.Must(t, s.write(func(w writer) error {
			return replaceRecords(w, map[string][]byte{"identity": identity, "hard": hard, "snapshot": snapshot}, first, second)
		}))
		var loaded *Store
		var err error
		allocated := assert.Allocated(func() { loaded, err = reload(s) })
		if size := len(identity) + len(hard) + len(snapshot) + len(first) + len(second); allocated > 64*size+128<<10 {
			t.Errorf("%d bytes allocated %d bytes", size, allocated)
		}
		if err != nil {
			assert.WantError(t, "loading", err, ErrDamaged)
			return
		}
		checkLoaded(t, loaded)
	})
}

func replaceRecords(w writer, state map[string][]byte, entries ...[]byte) error {
	err := w.deleteEntries(0, lastIndex)
	for key, value := range state {
		if len(value) == 0 {
			err = errors.Join(err, w.state.Delete([]byte(key)))
		} else {
			err = errors.Join(err, putValue(w.state, []byte(key), bytes.Clone(value)))
		}
	}
	for i, value := range entries {
		if len(value) > 0 {
			entry := &pb.Entry{}
			_ = proto.Unmarshal(value, entry) // a malformed entry may have any key
			err = errors.Join(err, putValue(w.log, indexKey(max(entry.GetIndex(), uint64(i))), bytes.Clone(value)))
		}
	}
	return err
}

// checkLoaded checks what Raft relies on, and that the store can read its contents again after
// writing them itself.
func checkLoaded(t *testing.T, s *Store) {
	t.Helper()
	snapshot, err := s.Log().Snapshot()
	assert.Must(t, err)
	last, err := s.Log().LastIndex()
	assert.Must(t, err)
	first, commit, conf := snapshot.GetMetadata().GetIndex(), s.hard.GetCommit(), snapshot.GetMetadata().GetConfState()
	assert.Equal(t, "the commit index is in the log", first <= commit && commit <= last, true)
	longest := max(len(conf.GetVoters()), len(conf.GetLearners()), len(conf.GetVotersOutgoing()), len(conf.GetLearnersNext()))
	assert.Equal(t, "the lists are within their limits", longest <= wire.MaxSeats && len(s.Identity().Replaces) <= wire.MaxReplaces, true)

	want, rd := summary(s), raft.Ready{HardState: s.hard, MustSync: true}
	if last > first {
		rd.Entries, err = s.Log().Entries(first+1, last+1, lastIndex)
		assert.Must(t, err)
	}
	assert.Must(t, s.Reset(s.Identity(), snapshot))
	// Save writes no commit index by itself, so let the state arrive with a change of the vote.
	earlier := &pb.HardState{Term: new(rd.GetTerm()), Vote: new(rd.GetVote() + 1), Commit: new(first)}
	assert.Must(t, s.Save(raft.Ready{HardState: earlier, MustSync: true}))
	assert.Must(t, s.Save(rd))
	again, err := reload(s)
	assert.Must(t, err)
	assert.Equal(t, "the contents after a round trip", summary(again), want)
}
