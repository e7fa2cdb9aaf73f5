package memberlist

import (
	"cmp"
	"slices"
	"sync"
)

// A Broadcast is a user message in a [TransmitLimitedQueue].
type Broadcast interface {
	// Invalidates reports whether this message replaces one that waits. It must not call the queue.
	Invalidates(b Broadcast) bool
	Message() []byte
	// Finished is called once, when the message leaves the queue for any reason.
	Finished()
}

// A NamedBroadcast replaces the one with the same name. Its Invalidates is not called.
type NamedBroadcast interface {
	Broadcast
	Name() string
}

// A UniqueBroadcast replaces none, and none replaces it. Its Invalidates is not called.
type UniqueBroadcast interface {
	Broadcast
	UniqueBroadcast()
}

// A TransmitLimitedQueue holds user messages for [Delegate.GetBroadcasts] until each was sent
// RetransmitMult·ceil(log10(NumNodes()+1)) times. It is safe for concurrent use. Only Prune limits its size.
type TransmitLimitedQueue struct {
	NumNodes       func() int
	RetransmitMult int

	mu     sync.Mutex
	items  []*queued // in the order of compareQueued
	named  map[string]*queued
	serial uint64
}

type queued struct {
	Broadcast
	name       string
	isPlain    bool // neither named nor unique
	sent, size int
	serial     uint64
}

// compareQueued sorts the next message to send last. Messages are sent by fewest
// transmissions, then longest first, then newest first.
func compareQueued(a, b *queued) int {
	return cmp.Or(cmp.Compare(b.sent, a.sent), cmp.Compare(a.size, b.size), cmp.Compare(a.serial, b.serial))
}

// change runs f under the lock, and then finishes the messages that it took out.
func (q *TransmitLimitedQueue) change(f func() (removed []*queued)) {
	q.mu.Lock()
	removed := f()
	for _, item := range removed {
		if q.named[item.name] == item {
			delete(q.named, item.name)
		}
	}
	q.mu.Unlock()
	for _, item := range removed {
		item.Finished()
	}
}

func (q *TransmitLimitedQueue) insert(item *queued) {
	i, _ := slices.BinarySearchFunc(q.items, item, compareQueued)
	q.items = slices.Insert(q.items, i, item)
}

func (q *TransmitLimitedQueue) remove(items []*queued) {
	for _, item := range items {
		i, _ := slices.BinarySearchFunc(q.items, item, compareQueued)
		q.items = slices.Delete(q.items, i, i+1)
	}
}

// QueueBroadcast adds a message, and removes those that it replaces.
func (q *TransmitLimitedQueue) QueueBroadcast(b Broadcast) {
	item := &queued{Broadcast: b, size: len(b.Message())}
	if named, ok := b.(NamedBroadcast); ok {
		item.name = named.Name()
	}
	_, unique := b.(UniqueBroadcast)
	item.isPlain = item.name == "" && !unique
	q.change(func() []*queued {
		replaced := q.replacedBy(item)
		q.remove(replaced)
		q.serial++
		item.serial = q.serial
		q.insert(item)
		if q.named == nil {
			q.named = map[string]*queued{}
		}
		if item.name != "" {
			q.named[item.name] = item
		}
		return replaced
	})
}

func (q *TransmitLimitedQueue) replacedBy(item *queued) (replaced []*queued) {
	if old := q.named[item.name]; old != nil {
		return []*queued{old}
	}
	if !item.isPlain {
		return nil
	}
	for _, old := range q.items {
		if old.isPlain && item.Invalidates(old.Broadcast) {
			replaced = append(replaced, old)
		}
	}
	return replaced
}

// GetBroadcasts returns messages that take at most limit bytes, with overhead bytes for each. Those that
// were sent least come first.
func (q *TransmitLimitedQueue) GetBroadcasts(overhead, limit int) (messages [][]byte) {
	if q.NumQueued() == 0 {
		return nil
	}
	most := transmissions(q.RetransmitMult, q.NumNodes())
	q.change(func() (finished []*queued) {
		var taken []*queued
		for _, item := range slices.Backward(q.items) {
			if overhead+item.size <= limit {
				limit -= overhead + item.size
				taken, messages = append(taken, item), append(messages, item.Message())
			}
		}
		q.remove(taken)
		for _, item := range taken {
			if item.sent++; item.sent < most {
				q.insert(item)
			} else {
				finished = append(finished, item)
			}
		}
		return finished
	})
	return messages
}

// transmissions returns factor·ceil(log10(members+1)).
func transmissions(factor, members int) (n int) {
	for ; members > 0; members /= 10 {
		n += factor
	}
	return n
}

// NumQueued returns how many messages wait.
func (q *TransmitLimitedQueue) NumQueued() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.items)
}

// Prune removes all but the maxRetain messages that would be sent next.
func (q *TransmitLimitedQueue) Prune(maxRetain int) {
	q.change(func() []*queued {
		removed := slices.Clone(q.items[:clamp(len(q.items)-maxRetain, 0, len(q.items))])
		q.items = slices.Delete(q.items, 0, len(removed))
		return removed
	})
}

// Reset removes all messages.
func (q *TransmitLimitedQueue) Reset() { q.Prune(0) }
