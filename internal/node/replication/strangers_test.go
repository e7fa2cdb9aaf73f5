package replication

import (
	"errors"
	"iter"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/replica"
	"github.com/selkie-go/selkie/swim"
)

// newStrangers returns two copies of different clusters, which have the values "o" and "t" for the
// key k of the map "plain". id is the member with the second.
func newStrangers(t *testing.T) (ours, theirs *Maps, id swim.ID) {
	t.Helper()
	s := newStar(t, nil)
	id = s.members.Active()[0]
	ours, theirs = s.newMaps(nil), s.others[id]
	for i, m := range []*Maps{ours, theirs} {
		m.cfg.IsSeed = func(swim.ID) bool { return false }
		m.With(func(store *replica.Store) {
			store.Begin(time.Now(), replica.Start{ID: uint64(1 + i)})
			_, err := store.Write(time.Now(), "plain", "k", []byte("ot"[i:i+1]))
			assert.Must(t, err)
		})
		m.StopAwaitingCall()
	}
	return ours, theirs, id
}

// Rule K2.
func TestNoEntryPassesBetweenStrangers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ours, theirs, id := newStrangers(t)
		_, err := ours.repair(t.Context(), id, false)
		assert.WantError(t, "the repair", err, replica.ErrUnrelated)

		time.Sleep(time.Second)
		assert.Must(t, ours.Write("plain", "k", []byte("later")))
		parcel, _ := ours.pack(&batch{items: []item{{value: cargo{key: key{"plain", "k"}}}}, after: 1, size: minBatch}, nil)
		assert.Equal(t, "the parcel is confirmed", Take(theirs, nil, id, parcel), false)
		time.Sleep(10 * time.Second)
		assert.Equal(t, "their value", valueAt(theirs, "plain"), "t")
		assert.Equal(t, "the writes that wait", ours.Pending(), 0)

		ours.Unite(theirs.Identity())
		_, err = ours.repair(t.Context(), id, false)
		assert.Must(t, err)
		assert.Equal(t, "their value after a join", valueAt(theirs, "plain"), "later")
	})
}

// Rule D4.
func TestAFailedBackupIsRepeatedAfterAPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newStar(t).newMaps(nil)
		var attempts int
		failure := errors.New("no space")
		m.cfg.Outdated = func(string, error) {}
		m.cfg.SetAside = func(iter.Seq[[]byte]) (string, error) {
			attempts++
			return "", failure
		}
		mayDrop := func() (isAllowed bool) {
			m.With(func(s *replica.Store) { isAllowed = s.MayDrop(nil) })
			return isAllowed
		}
		assert.Equal(t, "a backup without a need", m.backUpOutdated(t.Context()), false)
		for range 3 {
			assert.Equal(t, "entries may be dropped", mayDrop(), false)
			assert.Equal(t, "the backup is saved", m.backUpOutdated(t.Context()), false)
		}
		assert.Equal(t, "the attempts", attempts, 1)

		failure = nil
		time.Sleep(backupRetry)
		assert.Equal(t, "the next backup is saved", m.backUpOutdated(t.Context()), true)
		assert.Equal(t, "entries may be dropped then", mayDrop(), true)
	})
}
