package tcp

import (
	"bytes"
	"errors"
	"sync/atomic"
	"time"
)

// A queue has the datagrams that wait for one address. Its owner guards it.
type queue struct {
	dropped *atomic.Uint64
	waiting []queued // the oldest first
	size    int
}

type queued struct {
	data   []byte
	at     time.Time
	isCopy bool
}

const (
	// maxQueued bounds the bytes of a queue, in which a datagram counts with 512 at least.
	maxQueued, minQueued = 128 << 10, 512
	// maxAge is how long a datagram is of use.
	maxAge = time.Second
)

var errQueueFull = errors.New("tcp: too many datagrams wait for the address")

func (q *queue) add(datagram []byte) error {
	now := time.Now()
	q.expire(now)
	size := max(len(datagram), minQueued)
	if q.size+size > maxQueued {
		return errQueueFull
	}
	q.waiting = append(q.waiting, queued{data: bytes.Clone(datagram), at: now})
	q.size += size
	return nil
}

// addCopy adds a datagram that another connection has too, if there is room. Its loss is not
// counted.
func (q *queue) addCopy(datagram []byte) {
	if err := q.add(datagram); err == nil {
		q.waiting[len(q.waiting)-1].isCopy = true
	}
}

func (q *queue) countLoss(d queued) {
	if !d.isCopy {
		q.dropped.Add(1)
	}
}

func (q *queue) expire(now time.Time) {
	for len(q.waiting) > 0 && now.Sub(q.waiting[0].at) > maxAge {
		q.size -= max(len(q.waiting[0].data), minQueued)
		q.countLoss(q.waiting[0])
		q.waiting[0] = queued{}
		q.waiting = q.waiting[1:]
	}
}

// take empties the queue, and returns the frames of its datagrams and their number.
func (q *queue) take() (frames []byte, n int) {
	q.expire(time.Now())
	for _, d := range q.waiting {
		frames = appendFrame(frames, d.data)
	}
	n = len(q.waiting)
	q.waiting = nil
	q.size = 0
	return frames, n
}

// drop empties the queue, and counts that.
func (q *queue) drop() {
	for _, d := range q.waiting {
		q.countLoss(d)
	}
	q.waiting = nil
	q.size = 0
}
