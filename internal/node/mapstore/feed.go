package mapstore

import (
	"github.com/selkie-go/selkie/internal/chans"
	"github.com/selkie-go/selkie/internal/insight"
	"github.com/selkie-go/selkie/internal/replica"
)

// A feed collects the changes of a map once for all streams of the HTTP API that keep up with
// them. These followers get the same batches, so each batch is also encoded only once. The mutex of
// the map guards the feed.
type feed struct {
	// recent has the changes that are in no batch yet. It is a watcher of the map while there are
	// followers. Its signal wakes one of them, which makes the batch for all.
	recent    *watcher
	followers map[*watcher]*feedQueue
}

// A feedQueue has the batches that a follower has yet to take.
type feedQueue struct {
	batches []feedBatch
	size    int
}

// A feedBatch is a shared batch, with the value that each of its keys had before.
type feedBatch struct {
	*insight.Batch
	before [][]byte
}

// maxFeedQueue is how many bytes of changes may wait for a follower. Beyond that it leaves the feed
// until it has caught up, so that it skips to the latest values.
const maxFeedQueue = 1 << 20

// takeShared is the takeFunc of a watcher that follows the feed whenever it has caught up.
func (m *Map) takeShared(w *watcher) (batches []*insight.Batch, unpublished <-chan struct{}) {
	m.mu.Lock()
	defer m.mu.Unlock()
	queue := m.feed.followers[w]
	if queue == nil {
		m.publish() // The watcher has these changes among its own.
		m.follow(w)
		return ownBatch(m.takePending[insight.Entry](w)), m.feed.recent.wake
	}
	for _, b := range queue.batches {
		batches = append(batches, b.Batch)
	}
	*queue = feedQueue{}
	return batches, m.feed.recent.wake
}

// publishBetweenWrites publishes the recent changes once the store is free. Entries that arrive
// together thus stay in one batch, which saves each stream several system calls.
func (m *Map) publishBetweenWrites() {
	m.store.replicated.With(func(*replica.Store) {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.publish()
	})
}

// ownBatch returns some entries as a batch that is not shared, unless there are none.
func ownBatch(entries []insight.Entry) []*insight.Batch {
	if len(entries) == 0 {
		return nil
	}
	return []*insight.Batch{{Entries: entries}}
}

// follow lets a watcher get all further changes from the feed, which must have no recent ones. The
// mutex is held here and in the methods below.
func (m *Map) follow(w *watcher) {
	if m.feed.recent == nil {
		m.feed = feed{newWatcher(nil), make(map[*watcher]*feedQueue)}
	}
	delete(m.watchers, w)
	m.watchers[m.feed.recent] = struct{}{}
	m.feed.followers[w] = &feedQueue{}
}

// unfollow takes a watcher off the feed, if it is a follower.
func (m *Map) unfollow(w *watcher) {
	delete(m.feed.followers, w)
	if len(m.feed.followers) == 0 {
		delete(m.watchers, m.feed.recent)
		m.feed = feed{}
	}
}

// publish queues the recent changes for all followers as one batch.
func (m *Map) publish() {
	recent := m.feed.recent
	if recent == nil || recent.pending.Len() == 0 {
		return
	}
	next := feedBatch{Batch: &insight.Batch{IsShared: true}}
	size := 0
	for recent.pending.Len() > 0 {
		before := recent.pending.Front().Value.(insight.Entry).Value
		e := m.takeFirst(recent)
		next.Entries = append(next.Entries, e)
		next.before = append(next.before, before)
		size += replica.Overhead + len(e.Key) + len(before) + len(e.Value)
	}
	for w, queue := range m.feed.followers {
		queue.batches = append(queue.batches, next)
		queue.size += size
		if queue.size > maxFeedQueue {
			m.leaveBehind(w, queue)
		}
		chans.Signal(w.wake)
	}
}

// leaveBehind turns the queue of a follower into pending keys, which it then collects by itself.
func (m *Map) leaveBehind(w *watcher, queue *feedQueue) {
	for _, b := range queue.batches {
		for i, e := range b.Entries {
			w.add(e.Key, b.before[i], e.Value)
		}
	}
	m.unfollow(w)
	m.watchers[w] = struct{}{}
}
