package mapstore

import (
	"bytes"
	"maps"
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/insight"
	"github.com/selkie-go/selkie/internal/replica"
)

// A mirror is a stream of the HTTP API with the copy that its client keeps.
type mirror struct {
	watcher *watcher
	copy    map[string][]byte
}

func newMirror(m *Map) *mirror {
	r := &mirror{newWatcher(nil), make(map[string][]byte)}
	for _, e := range m.subscribeWithSnapshot[insight.Entry](r.watcher) {
		r.copy[e.Key] = e.Value
	}
	return r
}

// read applies the next batches. Each must have only changes, and each key once.
func (r *mirror) read(t *testing.T, m *Map) []*insight.Batch {
	t.Helper()
	batches, _ := m.takeShared(r.watcher)
	for _, b := range batches {
		assert.Equal(t, "the batch is empty", len(b.Entries) == 0, false)
		seen := make(map[string]bool)
		for _, e := range b.Entries {
			if seen[e.Key] || isSameValue(r.copy[e.Key], e.Value) {
				t.Fatalf("the key %s is repeated or has not changed", e.Key)
			}
			seen[e.Key] = true
			r.copy[e.Key] = e.Value
			if e.Value == nil {
				delete(r.copy, e.Key)
			}
		}
	}
	return batches
}

func TestFollowersOfAnySpeedEndWithTheMap(t *testing.T) {
	values := [][]byte{nil, {}, []byte("1"), []byte("2"), make([]byte, replica.MaxValue)}
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		m := &Map{watchers: make(map[*watcher]struct{})}
		mirrors := []*mirror{newMirror(m), newMirror(m), newMirror(m), newMirror(m)}
		for range 2000 {
			m.change(&replica.Entry{Key: strconv.Itoa(random.IntN(20)), Value: values[random.IntN(len(values))]})
			if random.IntN(3) == 0 {
				m.publish()
			}
			for i, r := range mirrors {
				switch {
				case random.IntN(500) == 0:
					m.unsubscribe(r.watcher)
					mirrors[i] = newMirror(m)
				case random.IntN(2+i*i*20) == 0:
					r.read(t, m)
				}
			}
			for _, queue := range m.feed.followers {
				assert.AtMost(t, "the bytes of a queue", queue.size, maxFeedQueue)
			}
		}
		m.publish()
		for _, r := range mirrors {
			r.read(t, m)
			assert.Equal(t, "the copy equals the map", maps.EqualFunc(r.copy, maps.Collect(m.All()), bytes.Equal), true)
			m.unsubscribe(r.watcher)
		}
		assert.Equal(t, "the watchers that are left", len(m.watchers), 0)
	}
}

func TestStalledFollowerSkipsToTheLatestValueAndReturnsToTheFeed(t *testing.T) {
	m := &Map{watchers: make(map[*watcher]struct{})}
	quick, stalled := newMirror(m), newMirror(m)
	quick.read(t, m)
	stalled.read(t, m)
	set := func(value []byte) *insight.Batch {
		m.change(&replica.Entry{Key: "k", Value: value})
		m.publish()
		return quick.read(t, m)[0]
	}
	for i := range byte(2 * maxFeedQueue / replica.MaxValue) {
		set(bytes.Repeat([]byte{i}, replica.MaxValue))
	}
	set([]byte("last"))
	missed := stalled.read(t, m)
	assert.Equal(t, "the number of batches", len(missed), 1)
	assert.Equal(t, "the entries", missed[0].Entries, []insight.Entry{{Key: "k", Value: []byte("last")}})

	next := set([]byte("next"))
	assert.Equal(t, "both have the same batch", stalled.read(t, m)[0] == next, true)
}
