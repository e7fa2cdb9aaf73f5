package replication

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/replica"
	"github.com/selkie-go/selkie/swim"
)

// An olderStar records what we send to members of release 0.2. One goroutine at a time calls it.
type olderStar struct {
	*star
	gossiped, sent [][]byte
}

func (s *olderStar) Gossip(items [][]byte) int {
	s.gossiped = append(s.gossiped, items...)
	return len(items)
}

func (s *olderStar) SendItem(_ swim.ID, item []byte) { s.sent = append(s.sent, item) }

// withOlder runs a test with our maps, and a change of the key k by a member of release 0.2.
func withOlder(t *testing.T, test func(t *testing.T, s *olderStar, m *Maps, change []byte)) {
	synctest.Test(t, func(t *testing.T) {
		s := &olderStar{star: newStar(t, nil)}
		m := s.newMaps(nil)
		m.cluster, m.cfg.MaxItem = s, 1000
		var theirs replica.Store
		e, err := theirs.Write(time.Now(), "plain", "k", []byte("v"))
		assert.Must(t, err)
		test(t, s, m, theirs.Gossip(e))
	})
}

func TestChangeOfRelease02IsTakenAndPassedOnOnce(t *testing.T) {
	withOlder(t, func(t *testing.T, s *olderStar, m *Maps, change []byte) {
		m.turn.lock()
		for range 3 {
			packet := bytes.Clone(change)
			_, isNew, err := m.HandleGossip(packet, false)
			assert.Must(t, err)
			assert.Equal(t, "the core passes it on at once", isNew, false)
			clear(packet) // The core reuses the memory.
		}
		m.turn.unlock()
		synctest.Wait()
		assert.Equal(t, "the gossip", s.gossiped, [][]byte{change})
		m.With(func(store *replica.Store) { assert.Equal(t, "the value", string(store.Get("plain", "k").Value), "v") })
	})
}

func TestItemsOfRelease02BeyondTheLimitAreRefusedUntilTheStoreIsFree(t *testing.T) {
	withOlder(t, func(t *testing.T, _ *olderStar, m *Maps, change []byte) {
		offer := func() error {
			_, _, err := m.HandleGossip(change, false)
			return err
		}
		m.turn.lock()
		assert.Must(t, offer())
		synctest.Wait() // The first one now waits for the store.
		for range maxOlderItems {
			assert.Must(t, offer())
		}
		assert.WantError(t, "one more", offer(), errOlderItems)
		m.turn.unlock()
		synctest.Wait()
		assert.Must(t, offer())
	})
}

func TestQuestionOfRelease02IsAnsweredLaterIfTheStoreIsBusy(t *testing.T) {
	withOlder(t, func(t *testing.T, s *olderStar, m *Maps, change []byte) {
		m.takeChange(change)
		asker := s.members.Active()[0]
		prompt, err := m.HandleItem(asker, replica.WantAll(), m.cfg.MaxItem)
		assert.Must(t, err)
		assert.Equal(t, "answers of a free store", len(prompt), 1)

		m.turn.lock()
		answers, err := m.HandleItem(asker, replica.WantAll(), m.cfg.MaxItem)
		m.turn.unlock()
		assert.Must(t, err)
		assert.Equal(t, "answers of a busy store", len(answers), 0)
		synctest.Wait()
		assert.Equal(t, "later answers", s.sent, prompt)
	})
}
