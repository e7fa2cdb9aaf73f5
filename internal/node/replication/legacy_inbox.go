package replication

import (
	"bytes"
	"context"
	"errors"
	"sync"

	"github.com/selkie-go/selkie/internal/replica"
	"github.com/selkie-go/selkie/swim"
)

// This file takes the items of release 0.2 that arrive in packets. The loop must neither run a
// merge function nor wait for one, so it leaves them to a goroutine that exists only while there
// are some.

// maxOlderItems is how many items may wait for the store. An exchange of sketches later repairs
// dropped entries.
const maxOlderItems = 4096

var errOlderItems = errors.New("too many items of release 0.2 wait for the maps")

// An olderItem came from a member, or by gossip if from is zero.
type olderItem struct {
	from swim.ID
	item []byte
}

type olderInbox struct {
	mu         sync.Mutex
	waiting    []olderItem
	isDraining bool

	changes uint64 // The loop numbers the changes that it hands to gossip with this counter.
}

// HandleGossip handles a change as [swim.BroadcastHandler] does. Another member's change is never
// reported as new: once the store has taken it, we gossip it as our own. The loop calls
// HandleGossip.
func (m *Maps) HandleGossip(item []byte, isOurs bool) (key swim.Key, isNew bool, err error) {
	name, err := replica.NameOfChange(item)
	if err != nil {
		return swim.Key{}, false, err
	}
	if !isOurs {
		return swim.Key{}, false, m.queueOlder(swim.ID{}, item)
	}
	m.inbox.changes++
	return swim.Key{Name: name, Version: m.inbox.changes}, true, nil
}

// HandleItem handles an item as [swim.StateHandler] does. It answers a question at once if the
// store is free, because only then can the answers share packets. The loop calls it.
func (m *Maps) HandleItem(from swim.ID, item []byte, room int) (answers [][]byte, err error) {
	if replica.IsEntry(item) || !m.turn.tryLock() {
		return nil, m.queueOlder(from, item)
	}
	defer m.turn.unlock()
	m.useStore(func(s *replica.Store) { answers, err = s.Exchange(m.cfg.Now(), item, room) })
	return answers, err
}

// Exchange handles an item that has come over a stream. Any goroutine but the loop may call it.
func (m *Maps) Exchange(item []byte, room int) (answers [][]byte, err error) {
	m.With(func(s *replica.Store) { answers, err = s.Exchange(m.cfg.Now(), item, room) })
	return answers, err
}

func (m *Maps) queueOlder(from swim.ID, item []byte) error {
	in := &m.inbox
	in.mu.Lock()
	defer in.mu.Unlock()
	if len(in.waiting) >= maxOlderItems {
		return errOlderItems
	}
	in.waiting = append(in.waiting, olderItem{from, bytes.Clone(item)})
	if !in.isDraining {
		in.isDraining = true
		m.cluster.Go(m.drainOlder)
	}
	return nil
}

// next removes the waiting items. If there are none, the goroutine that drains them must end.
func (in *olderInbox) next() (items []olderItem) {
	in.mu.Lock()
	defer in.mu.Unlock()
	items = in.waiting
	in.waiting = nil
	in.isDraining = len(items) > 0
	return items
}

// drainOlder ignores errors. The store counts the entries that it refuses, and sketches offer them
// again.
func (m *Maps) drainOlder(ctx context.Context) {
	for items := m.inbox.next(); len(items) > 0 && ctx.Err() == nil; items = m.inbox.next() {
		for _, next := range items {
			if next.from == (swim.ID{}) {
				m.takeChange(next.item)
				continue
			}
			answers, _ := m.Exchange(next.item, m.cfg.MaxItem)
			for _, answer := range answers {
				m.cluster.SendItem(next.from, answer)
			}
		}
	}
}

func (m *Maps) takeChange(item []byte) {
	var isNew bool
	m.With(func(s *replica.Store) { isNew, _ = s.Receive(m.cfg.Now(), item) })
	if isNew {
		m.cluster.Gossip([][]byte{item})
	}
}
