package delivery

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/paths"
	"github.com/selkie-go/selkie/swim"
)

// receipts tells the member which of our requests have ended, so that it can free their answers
// (rule Q4). Its slices have numbers of calls.
type receipts struct {
	waiting []byte // These have not left yet.
	// These requests were answered in streams, and no datagram has had a reply since. So nothing
	// shows that their receipts have arrived. Their answers hold unsureRoom bytes.
	unsure     []byte
	unsureRoom int

	streamDue swim.Instant // No stream carries receipts before this time.
}

const (
	// receiptDelay is how long receipts are collected for one frame, and streamReceiptDelay for one
	// stream.
	receiptDelay, streamReceiptDelay = 2 * time.Millisecond, 50 * time.Millisecond
	// The datagrams are tested when unsure receipts hold maxUnsureRoom. Each counts as leastRoom.
	maxUnsureRoom, leastRoom = 1 << 20, 4 << 10
)

// confirm notes that datagrams get through.
func (r *receipts) confirm() {
	r.unsure = nil
	r.unsureRoom = 0
}

// addReceipt collects the receipt for a request that is over.
func (l *line) addReceipt(c *call) {
	r := &l.receipts
	if l.receiptsDue == loop.Never {
		l.schedule(&l.receiptsDue, l.env.Clock().Add(receiptDelay))
	}
	r.waiting = binary.BigEndian.AppendUint64(r.waiting, c.number)
	if l.isSelf() {
		l.sendReceipts()
	}
	mayBeLost := c.route == nil && l.client.HasSecondWay() && l.path.Way(true) == paths.Datagram
	if !mayBeLost || len(r.unsure) >= maxOpen*numberSize {
		return
	}
	r.unsure = binary.BigEndian.AppendUint64(r.unsure, c.number)
	r.unsureRoom += max(len(c.answer), leastRoom)
	if r.unsureRoom >= maxUnsureRoom {
		l.path.NoteSilence(l.env.Clock())
	}
}

// repeatReceipts sends the unsure receipts again, because the way has changed.
func (l *line) repeatReceipts() {
	l.receipts.waiting = append(l.receipts.waiting, l.receipts.unsure...)
	l.receipts.confirm()
	l.sendReceipts()
}

// sendReceipts sends the receipts that have been collected. A member that misses one notices in the
// end that we no longer ask.
func (l *line) sendReceipts() {
	switch r := l.smallRoute(); {
	case len(l.receipts.waiting) == 0:
	case r == &l.datagrams && l.path.LacksDatagrams():
		l.streamReceipts()
	default:
		l.enqueue(r, step{kind: link.KindReceipt})
	}
}

// streamReceipts sends receipts over a stream in the background, for a line that has neither
// datagrams nor a pipe.
func (l *line) streamReceipts() {
	r := &l.receipts
	if l.env.Clock() < r.streamDue {
		l.schedule(&l.receiptsDue, r.streamDue)
		return
	}
	f := receiptOf(r.waiting)
	r.waiting = nil
	r.streamDue = loop.Never
	l.askAside(f, firstStreamTime, func(error) {
		r.streamDue = l.env.Clock().Add(streamReceiptDelay)
		l.schedule(&l.receiptsDue, r.streamDue)
	})
}

// receiptOf returns the frame for some numbers, into which it points.
func receiptOf(numbers []byte) frame {
	return frame{kind: link.KindReceipt, number: binary.BigEndian.Uint64(numbers), rest: numbers[numberSize:]}
}

// ServeReceipts takes receipts that came over a stream.
func (d *Service) ServeReceipts(s *link.Stream, m link.Message) error {
	f, ok := frameOfMessage(m)
	l := d.lines.find(m.From.Addr())
	if !ok || l == nil {
		return link.ErrMessage
	}
	l.mu.Lock()
	err := l.takeReceipts(f)
	l.unlock()
	if err != nil {
		return err
	}
	return s.WriteAll([]link.Message{{Kind: link.KindDone, From: m.To, To: m.From}})
}

// drain passes the receipts that wait to send, in frames of at most room bytes.
func (r *receipts) drain(room int, send func(frame)) (count int) {
	most := max(min(room, batchSize)/numberSize, 1) * numberSize
	for numbers := range slices.Chunk(r.waiting, most) {
		send(receiptOf(numbers))
		count++
	}
	r.waiting = r.waiting[:0]
	return count
}

// takeReceipts ends the requests that a frame lists.
func (l *line) takeReceipts(f frame) error {
	if len(f.rest)%numberSize != 0 {
		return link.ErrMessage
	}
	l.endServing(l.served[f.number])
	for number := range slices.Chunk(f.rest, numberSize) {
		l.endServing(l.served[binary.BigEndian.Uint64(number)])
	}
	l.debts.settled.Notify()
	return nil
}
