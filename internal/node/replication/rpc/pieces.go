package rpc

import (
	"bytes"
	"context"
	"encoding/binary"
	"sync"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// A piece is a datagram of a call:
//
//	kind u8 | number u64 | offset u32 | total u32 | bytes
//
// The caller repeats a piece until it gets a reply. A call takes more than one piece each way only
// where streams do not work.
type piece struct {
	kind          pieceKind
	number        uint64
	offset, total int
	data          []byte
}

type pieceKind uint8

const (
	pieceCall   pieceKind = iota // The piece carries a part of the call.
	pieceGot                     // The call has arrived up to the offset, and has no result yet.
	pieceFetch                   // The piece asks for the result from the offset on. Its bytes are padding.
	pieceResult                  // The piece carries a part of the result.
)

const (
	pieceHead = 1 + 8 + 4 + 4
	// A reply is at most amplification times as large as the piece that it answers, whose source
	// address may be forged.
	amplification = 4
	// These constants limit the incoming calls that we keep.
	maxServed      = 1024
	maxServedBytes = 64 << 20
)

func (p piece) bytes() []byte {
	b := append(make([]byte, 0, pieceHead+len(p.data)), byte(p.kind))
	b = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(b, p.number), uint32(p.offset))
	return append(binary.BigEndian.AppendUint32(b, uint32(p.total)), p.data...)
}

// readPiece reads a piece. Its data points into b.
func readPiece(b []byte) (p piece, ok bool) {
	if len(b) < pieceHead || pieceKind(b[0]) > pieceResult {
		return p, false
	}
	offset, total := binary.BigEndian.Uint32(b[9:]), binary.BigEndian.Uint32(b[13:])
	p = piece{pieceKind(b[0]), binary.BigEndian.Uint64(b[1:]), int(offset), int(total), b[pieceHead:]}
	return p, offset <= total && total <= MaxSize && (p.kind == pieceFetch || len(p.data) <= p.total-p.offset)
}

// cut returns the piece of whole that begins at an offset, and has at most room bytes with its
// head.
func cut(kind pieceKind, number uint64, whole []byte, offset, room int) piece {
	offset = min(offset, len(whole))
	return piece{kind, number, offset, len(whole), whole[offset:min(len(whole), offset+room-pieceHead)]}
}

// pieces has the calls that travel in datagrams.
type pieces struct {
	mu     sync.Mutex
	ours   map[callID]chan *piece
	served map[callID]*served
	bytes  int // This is the total size of the calls in served.
}

type callID struct {
	member swim.Addr
	number uint64
}

// A served holds the state of an incoming call.
type served struct {
	assembly   // The assembly has the call so far, and later its result.
	isRunning  bool
	isAnswered bool
	until      time.Time
}

// HandleDatagram handles a datagram of another endpoint, and returns the one to send back, or nil.
// It does not wait, and does not keep the body. The context ends with the node.
func (c *Endpoint) HandleDatagram(ctx context.Context, from swim.ID, body []byte) ([]byte, error) {
	p, ok := readPiece(body)
	if !ok {
		return nil, errMalformed
	}
	t := &c.pieces
	id := callID{from.Addr(), p.number}
	room := min(c.cfg.Room, amplification*len(body))
	t.mu.Lock()
	defer t.mu.Unlock()
	if p.kind == pieceGot || p.kind == pieceResult {
		select {
		case t.ours[id] <- &piece{p.kind, p.number, p.offset, p.total, bytes.Clone(p.data)}:
		default: // The call has ended, or will repeat its piece.
		}
		return nil, nil
	}
	s, err := t.find(id, p)
	if s == nil {
		return nil, err
	}
	s.until = c.keptUntil(from)
	switch {
	case s.isAnswered && p.kind == pieceFetch:
		return cut(pieceResult, p.number, s.data, p.offset, room).bytes(), nil
	case s.isAnswered:
		return cut(pieceResult, p.number, s.data, 0, room).bytes(), nil
	case !s.isRunning && p.kind == pieceCall:
		t.bytes -= s.size
		s.add(p.offset, p.data)
		t.bytes += s.size
		s.isRunning = len(s.data) == p.total
		if s.isRunning {
			c.cfg.Go(func() { c.serve(ctx, from, s, p, room) })
			return nil, nil
		}
	}
	return piece{pieceGot, p.number, len(s.data), len(s.data), nil}.bytes(), nil
}

// keptUntil returns when a call may be forgotten if its caller sends nothing more.
func (c *Endpoint) keptUntil(caller swim.ID) time.Time {
	return time.Now().Add(4 * longestPause * c.cfg.RoundTrips.RetryAfter(caller))
}

// serve answers a call whose last piece has arrived.
func (c *Endpoint) serve(ctx context.Context, from swim.ID, s *served, last piece, room int) {
	t := &c.pieces
	result := c.Answer(ctx, from, s.data)
	first := cut(pieceResult, last.number, result, 0, room)
	t.mu.Lock()
	t.bytes += len(result) - s.size
	*s = served{assembly: assembly{data: result, size: len(result)}, isAnswered: true, until: c.keptUntil(from)}
	if (len(last.data) == last.total && len(first.data) == len(result)) || t.bytes > maxServedBytes { // A repeat is served anew.
		t.remove(callID{from.Addr(), last.number})
	}
	t.mu.Unlock()
	_ = c.cfg.Datagram(from, first.bytes()) // An error has the effect of a lost datagram.
}

// find returns the incoming call to which a piece belongs, and adds the call if it is new. The
// mutex is held.
func (t *pieces) find(id callID, p piece) (*served, error) {
	isFull := func() bool {
		return (p.kind == pieceCall && t.bytes+len(p.data) > maxServedBytes) || (t.served[id] == nil && len(t.served) >= maxServed)
	}
	if isFull() {
		t.removeOld(time.Now())
		if isFull() {
			return nil, errBusy
		}
	}
	if t.served[id] == nil && p.kind == pieceCall {
		if t.served == nil {
			t.served = make(map[callID]*served)
		}
		t.served[id] = &served{}
	}
	return t.served[id], nil
}

func (t *pieces) remove(id callID) {
	t.bytes -= t.served[id].size
	delete(t.served, id)
}

func (t *pieces) removeOld(now time.Time) {
	for id, s := range t.served {
		if !s.isRunning && now.After(s.until) {
			t.remove(id)
		}
	}
}

func (t *pieces) expire(now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.removeOld(now)
}

// open registers an outgoing call, and returns the channel that receives its replies.
func (t *pieces) open(id callID) <-chan *piece {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ours == nil {
		t.ours = make(map[callID]chan *piece)
	}
	t.ours[id] = make(chan *piece, maxWindow+2)
	return t.ours[id]
}

func (t *pieces) close(id callID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.ours, id)
}
