package rpc

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// A transfer is a call of ours in datagrams. It sends pieces in bursts, each twice as large as what got
// through of the one before.
type transfer struct {
	number uint64
	room   int
	call   []byte
	got    int // bytes of the call that have arrived

	isAnswered bool
	total      int // bytes of the result
	stride     int // bytes of it in the reply to a fetch
	result     assembly
}

const (
	firstWindow, maxWindow = 8, 32 // pieces in a burst
	// tries is how often a piece is sent within a round trip.
	tries = 8
	// maxWait is for how many round trips a member may work on a call.
	maxWait = 60
)

// datagrams returns the result of a call.
func (c *Endpoint) datagrams(ctx context.Context, to swim.ID, body []byte) ([]byte, error) {
	t := &transfer{number: rand.Uint64(), room: c.cfg.Room, call: body, stride: c.cfg.Room - pieceHead}
	id := callID{to.Addr(), t.number}
	replies := c.pieces.open(id)
	defer c.pieces.close(id)
	for window := firstWindow; !t.isAnswered || len(t.result.data) < t.total; {
		before := t.position()
		if err := c.sendBurst(ctx, to, t, window, replies); err != nil {
			return nil, err
		}
		window = min(2*((t.position()-before)/t.stride+1), maxWindow)
	}
	return t.result.data, nil
}

// position grows with each byte that has arrived without a gap, in either direction.
func (t *transfer) position() int {
	if t.isAnswered {
		return len(t.call) + len(t.result.data)
	}
	return t.got
}

// burst returns the next pieces, and the position when all are answered.
func (t *transfer) burst(window int) (pieces []piece, end int) {
	for end = t.position(); len(pieces) < window; {
		switch offset := end - len(t.call); {
		case !t.isAnswered && offset < 0:
			p := cut(pieceCall, t.number, t.call, end, t.room)
			pieces, end = append(pieces, p), end+len(p.data)
		case t.isAnswered && offset < t.total:
			pieces = append(pieces, piece{pieceFetch, t.number, offset, t.total, make([]byte, t.room/amplification)})
			end += min(t.stride, t.total-offset)
		default:
			return pieces, end
		}
	}
	return pieces, end
}

// take handles a reply.
func (t *transfer) take(reply *piece) {
	switch {
	case reply.kind == pieceGot:
		if reply.offset < len(t.call) {
			t.got = max(t.got, reply.offset)
		}
	case !t.isAnswered || reply.total == t.total:
		t.isAnswered, t.total = true, reply.total
		t.result.add(reply.offset, reply.data)
		if size := len(reply.data); reply.offset > 0 && size > 0 && reply.offset+size < t.total {
			t.stride = size
		}
	}
}

// sendBurst sends pieces, and returns when all are answered, or some are and the replies have stopped. Until
// then it repeats the first one.
func (c *Endpoint) sendBurst(ctx context.Context, to swim.ID, t *transfer, window int, replies <-chan *piece) (err error) {
	pause := max(c.cfg.RoundTrip/tries, time.Millisecond)
	again := time.NewTicker(pause)
	defer again.Stop()
	begin := t.position()
	burst, end := t.burst(window)
	for i := 0; i < len(burst) && err == nil; i++ {
		err = c.cfg.Datagram(to, burst[i].bytes())
	}
	for sent, last := 1, tries; err == nil && t.position() < end; {
		select {
		case reply := <-replies:
			before := t.position()
			if t.take(reply); t.position() > before {
				again.Reset(pause)
			}
			if reply.kind == pieceGot && reply.offset == len(t.call) { // the member works on it
				last = min(sent+tries, maxWait*tries)
			}
		case <-again.C:
			if t.position() > begin {
				return nil
			}
			if sent++; sent > last {
				return errSilent
			}
			err = c.cfg.Datagram(to, burst[0].bytes())
		case <-ctx.Done():
			err = context.Cause(ctx)
		}
	}
	return err
}
