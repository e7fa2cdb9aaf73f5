package delivery

import (
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie/internal/chans"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/swim"
)

// An Inbox queues one topic's messages for [Service.Receive]. Broadcasts and direct messages have separate capacities.
type Inbox struct {
	most   int // of each sort
	made   time.Time
	more   chan struct{} // wakes one receiver
	wanted atomic.Bool   // The application is calling Receive.

	mu                  sync.Mutex
	arrived             uint64 // number of the latest message
	direct              []waitingMessage
	broadcasts          []waitingMessage
	all                 share // of direct
	shares              map[swim.Addr]*share
	latestSender        swim.Addr
	latestShare         *share // This spares most messages the lookup in shares.
	receivers           int
	gap                 *time.Timer // The timer starts when a call of Receive ends.
	lastTaken, lastLate swim.Instant
	// Messages that found no place.
	lostDirect, lostBroadcasts uint64
}

type waitingMessage struct {
	Message
	share  *share // This is the share of the sender, or nil for a broadcast.
	number uint64
	since  swim.Instant
}

// A share is how much room some messages take.
type share struct{ count, bytes int }

// spareShares is about how many empty shares an inbox keeps.
const spareShares = 16

// maxWaitingBytes is how many bytes of direct messages may wait before more are refused.
const maxWaitingBytes = 16 << 20

func newWaitingMessages(most int) *Inbox {
	return &Inbox{most: most, made: time.Now(), more: make(chan struct{}, 1), shares: make(map[swim.Addr]*share)}
}

// clock returns the time, which costs half as much as time.Now. It begins long after the instant 0.
func (w *Inbox) clock() swim.Instant { return swim.Instant(time.Hour + time.Since(w.made)) }

// add queues a message, and returns the outcome.
func (w *Inbox) add(m Message) outcome {
	w.mu.Lock()
	defer w.mu.Unlock()
	if m.Kind == KindBroadcast {
		return w.addBroadcast(m)
	}
	theirs := w.shareOf(m.From.Addr())
	switch {
	case !w.wanted.Load():
		return outcomeUnwanted
	case theirs.count >= w.most-w.all.count || theirs.bytes > maxWaitingBytes-w.all.bytes:
		if w.isMoving() {
			return outcomeLater
		}
		w.lostDirect++ // a member takes at most as much as it leaves to others
		return outcomeFull
	case m.Request != nil && w.wouldExpire(m.Request):
		return outcomeLater
	}
	waiting := w.arrive(m)
	waiting.share = theirs
	w.direct = append(w.direct, waiting)
	w.account(&waiting, 1)
	return outcomeTaken
}

// longestLag is how far a receiver may be behind and still slow the senders of broadcasts down.
const longestLag = time.Second

// offer queues a broadcast whose sender can wait. It returns false if the queue is briefly full and the sender is to retry.
func (w *Inbox) offer(m Message) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.broadcasts) == w.most && w.wanted.Load() && w.clock().Sub(w.broadcasts[0].since) < longestLag {
		return false
	}
	w.addBroadcast(m)
	return true
}

func (w *Inbox) addBroadcast(m Message) outcome {
	if len(w.broadcasts) == w.most {
		w.lostBroadcasts++
		return outcomeFull
	}
	w.broadcasts = append(w.broadcasts, w.arrive(m))
	return outcomeTaken
}

// arrive numbers a message, and wakes a receiver. The mutex is held.
func (w *Inbox) arrive(m Message) waitingMessage {
	w.arrived++
	chans.Signal(w.more)
	return waitingMessage{Message: m, number: w.arrived, since: w.clock()}
}

// account changes the shares by a message that comes (1) or goes (-1). The mutex is held.
func (w *Inbox) account(m *waitingMessage, sign int) {
	for _, s := range []*share{&w.all, m.share} {
		s.count += sign
		s.bytes += sign * len(m.Payload)
	}
}

// shareOf returns the share of a sender. The mutex is held.
func (w *Inbox) shareOf(from swim.Addr) *share {
	if w.latestShare != nil && w.latestSender == from {
		return w.latestShare
	}
	s := w.shares[from]
	if s == nil {
		if len(w.shares) > 2*len(w.direct)+spareShares {
			maps.DeleteFunc(w.shares, func(_ swim.Addr, s *share) bool { return s.count == 0 })
		}
		s = new(share)
		w.shares[from] = s
	}
	w.latestSender = from
	w.latestShare = s
	return s
}

// next waits for the next message, until one of the channels is closed.
func (w *Inbox) next(done, closed <-chan struct{}) (m Message, ok bool) {
	if !w.wanted.Load() {
		w.wanted.Store(true)
	}
	for {
		if chans.IsClosed(done) {
			chans.Signal(w.more) // We may have been woken instead of another receiver.
			return m, false
		}
		if chans.IsClosed(closed) {
			return m, false
		}
		if m, ok = w.first(); ok {
			return m, true
		}
		select {
		case <-w.more:
		case <-done:
		case <-closed:
		}
	}
}

// first takes the oldest message.
func (w *Inbox) first() (m Message, ok bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	from := &w.direct
	if len(w.direct) == 0 || len(w.broadcasts) > 0 && w.broadcasts[0].number < w.direct[0].number {
		from = &w.broadcasts
	}
	if len(*from) == 0 {
		return m, false
	}
	m = (*from)[0].Message
	if m.Kind != KindBroadcast {
		w.account(&(*from)[0], -1)
		w.lastTaken = w.clock()
	}
	(*from)[0] = waitingMessage{}
	if len(*from) == 1 {
		*from = (*from)[:0] // The next message takes the same place.
	} else {
		*from = (*from)[1:]
	}
	if len(w.direct)+len(w.broadcasts) > 0 {
		chans.Signal(w.more)
	}
	return m, true
}

// lost returns how many messages found no place.
func (w *Inbox) lost() (direct, broadcasts uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return direct + w.lostDirect, broadcasts + w.lostBroadcasts
}

// check compares the shares with the queue.
func (w *Inbox) check() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	var all share
	shares := make(map[swim.Addr]share)
	for _, m := range w.direct {
		s := shares[m.From.Addr()]
		shares[m.From.Addr()] = share{s.count + 1, s.bytes + len(m.Payload)}
		all = share{all.count + 1, all.bytes + len(m.Payload)}
	}
	counted := make(map[swim.Addr]share)
	for from, s := range w.shares {
		if *s != (share{}) {
			counted[from] = *s
		}
	}
	if all != w.all || !maps.Equal(shares, counted) || max(len(w.direct), len(w.broadcasts)) > w.most {
		return loop.Violation("%d broadcasts and the messages %v wait, counted as %v, in all %v", len(w.broadcasts), shares, counted, w.all)
	}
	return nil
}
