package rpc

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/selkie-go/selkie/internal/node/pace"
)

// A transfer is an outgoing call in datagrams. It sends pieces in bursts, each sized by the speed
// of the previous burst.
type transfer struct {
	attempt
	number  uint64
	room    int
	got     int  // The member has this many bytes of the call.
	isHeard bool // The member has replied to at least one piece.

	isAnswered bool
	total      int // The whole result has this many bytes.
	stride     int // The reply to a fetch carries this many bytes of the result.
	result     assembly
}

const (
	minWindow, maxWindow = 2, 32 // These bound the number of pieces in a burst.
	// A piece is sent firstTries times before another way is tried, or laterTries times once the
	// member has replied.
	firstTries, laterTries = 4, 8
	// The time between two copies doubles, up to longestPause times the first one.
	longestPause = 4
	// maxWait is how long a member may take to handle a call, in multiples of Config.RoundTrip.
	maxWait = 60
)

func (c *Endpoint) datagrams(ctx context.Context, a attempt) ([]byte, error) {
	t := &transfer{attempt: a, number: rand.Uint64(), room: c.cfg.Room, stride: c.cfg.Room - pieceHead}
	id := callID{a.to.Addr(), t.number}
	replies := c.pieces.open(id)
	defer c.pieces.close(id)
	for window := minWindow; !t.isAnswered || len(t.result.data) < t.total; {
		before, began := t.position(), time.Now()
		if err := c.sendBurst(ctx, t, window, replies); err != nil {
			return nil, err
		}
		arrived := (t.position() - before + t.stride - 1) / t.stride
		window = min(max(c.cfg.Budget.NextBurst(t.to, arrived, time.Since(began)), minWindow), maxWindow)
		t.isRepeat = false // This way works.
	}
	return t.result.data, nil
}

// position grows with each byte that has arrived without a gap, in either direction.
func (t *transfer) position() int {
	if t.isAnswered {
		return len(t.body) + len(t.result.data)
	}
	return t.got
}

// burst returns the next pieces, and the position when all are answered.
func (t *transfer) burst(window int) (pieces []piece, end int) {
	for end = t.position(); len(pieces) < window; {
		switch offset := end - len(t.body); {
		case !t.isAnswered && offset < 0:
			p := cut(pieceCall, t.number, t.body, end, t.room)
			pieces = append(pieces, p)
			end += len(p.data)
		case t.isAnswered && offset < t.total:
			pieces = append(pieces, piece{pieceFetch, t.number, offset, t.total, make([]byte, t.room/amplification)})
			end += min(t.stride, t.total-offset)
		default:
			return pieces, end
		}
	}
	return pieces, end
}

func (t *transfer) take(reply *piece) {
	t.isHeard = true
	switch {
	case reply.kind == pieceGot:
		if reply.offset < len(t.body) {
			t.got = max(t.got, reply.offset)
		}
	case !t.isAnswered || reply.total == t.total:
		t.isAnswered = true
		t.total = reply.total
		t.result.add(reply.offset, reply.data)
		if size := len(reply.data); reply.offset > 0 && size > 0 && reply.offset+size < t.total {
			t.stride = size
		}
	}
}

// send sends pieces once the budget has room. It skips a repeat, and returns no flight, if a reply
// has come meanwhile.
func (c *Endpoint) send(ctx context.Context, a attempt, pieces []piece, replies <-chan *piece) (*pace.Flight, error) {
	bytes := 0
	for _, p := range pieces {
		bytes += pieceHead + len(p.data)
	}
	flight, err := c.cfg.Budget.Acquire(ctx, a.transmission(bytes, false))
	if err != nil || (a.isRepeat && len(replies) > 0) {
		flight.End()
		return nil, err
	}
	for _, p := range pieces {
		if err := c.cfg.Datagram(a.to, p.bytes()); err != nil {
			flight.End()
			return nil, err
		}
	}
	return flight, nil
}

// pauseAfter returns how long to wait for a reply to the nth copy of a piece, as a multiple of the
// first pause. A single loss is common, so the second copy does not wait longer.
func pauseAfter(copies int) time.Duration {
	return min(time.Duration(1)<<min(max(copies-2, 0), laterTries), longestPause)
}

// sendBurst sends pieces, and returns when all are answered, or some are and the replies have
// stopped. Until then it repeats the first one.
func (c *Endpoint) sendBurst(ctx context.Context, t *transfer, window int, replies <-chan *piece) error {
	begin := t.position()
	burst, end := t.burst(window)
	flight, err := c.send(ctx, t.attempt, burst, nil)
	defer func() { flight.End() }()
	began, pause := time.Now(), c.cfg.RoundTrips.RetryAfter(t.to)
	again := time.NewTimer(pause)
	defer again.Stop()
	// copies counts the copies of the first piece, and silent the copies since the member last said
	// that it is busy.
	copies, silent := 1, 1
	for err == nil && t.position() < end {
		select {
		case reply := <-replies:
			before := t.position()
			if !t.isHeard {
				c.cfg.RoundTrips.Note(t.to, time.Since(began), copies)
			}
			t.take(reply)
			if t.position() > before {
				flight.Progressed()
				again.Reset(pause)
			}
			if reply.kind == pieceGot && reply.offset == len(t.body) && time.Since(began) < maxWait*c.cfg.RoundTrip {
				silent = 0
			}
		case <-again.C:
			if t.position() > begin {
				return nil
			}
			if more := flight.Patience(pause); more > 0 {
				again.Reset(more)
				continue
			}
			flight.Unanswered()
			if silent == laterTries || (silent == firstTries && !t.isHeard) {
				return errSilent
			}
			repeat := t.attempt
			repeat.isRepeat = true
			flight, err = c.send(ctx, repeat, burst[:1], replies)
			copies++
			silent++
			again.Reset(pause * pauseAfter(copies))
		case <-ctx.Done():
			err = context.Cause(ctx)
		}
	}
	if err == nil {
		flight.Answered()
	}
	return err
}
