package delivery

import (
	"cmp"
	"context"

	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/paths"
	"github.com/selkie-go/selkie/internal/node/peer"
	"github.com/selkie-go/selkie/internal/node/replication/rpc"
	"github.com/selkie-go/selkie/swim"
)

// Relays makes calls of package rpc through a third member. Any goroutine but the loop may call it.
type Relays interface {
	// CallThrough returns the answer of the member to, which is asked by the member via.
	CallThrough(ctx context.Context, via, to swim.ID, question []byte, answerSize int) ([]byte, error)
	// FindRelay asks through some named members and up to count others at once, beginning with the
	// likeliest. It returns the first that brings an answer, or zero.
	FindRelay(ctx context.Context, to swim.ID, question []byte, named []swim.ID, count int) swim.ID
}

const (
	// forDetour is the first byte of a call of package rpc that carries a batch.
	forDetour = 11
	// detourRoom is the size of the largest frame on a detour.
	detourRoom = rpc.MaxSize - 1024
	// maxDetourSenders is how many batches may be on their way through a third member.
	maxDetourSenders = 4
	// A comparison that has passed is repeated with confirmationSize bytes, which fill three TCP
	// segments. A full fair queue passes up to two in one turn, which may come at once by chance.
	confirmationSize = 4000
)

// search looks for a member that reaches the peer, in the background.
func (l *line) search(s paths.Search) {
	to := l.peer
	question := l.emptyBatch()
	var confirmation []byte
	if s.IsComparison {
		question = l.paddedBatch(l.datagrams.room)
		confirmation = l.paddedBatch(max(l.datagrams.room, confirmationSize))
	}
	var named []swim.ID
	for _, c := range l.calls {
		if len(c.relays) > len(named) {
			named = c.relays
		}
	}
	l.cfg.Go(func(ctx context.Context) {
		searching, cancel := context.WithTimeout(ctx, s.Timeout)
		defer cancel()
		began := l.env.Clock()
		via := l.cfg.Relays.FindRelay(searching, to, question, named, s.Relays)
		if via != (swim.ID{}) && s.IsComparison {
			// The larger question needs more time on a link that is narrow but free.
			confirming, cancel := context.WithTimeout(ctx, 2*s.Timeout)
			defer cancel()
			if _, err := l.cfg.Relays.CallThrough(confirming, via, to, confirmation, 0); err != nil {
				via = swim.ID{}
			}
		}
		l.mu.Lock()
		defer l.unlock()
		now := l.env.Clock()
		if via != (swim.ID{}) && !s.IsComparison && l.client.RoundTrips().IsLate(via, now.Sub(began)/2) {
			l.noteLateReply(now)
		}
		if l.peer == to {
			l.path.NoteSearch(s, via, now)
		}
	})
}

// emptyBatch returns a question for a detour that carries nothing.
func (l *line) emptyBatch() []byte {
	return l.appendMessage([]byte{forDetour}, frame{kind: link.KindBatch})
}

// paddedBatch is like emptyBatch, but larger than size. The padding lists receipts for no call.
func (l *line) paddedBatch(size int) []byte {
	padding := make([]byte, size/numberSize*numberSize)
	return frame{kind: link.KindReceipt, rest: padding}.appendTo(l.emptyBatch())
}

// openDetour returns the route through the relay of the path.
func (l *line) openDetour() *route {
	if l.detour == nil {
		l.detour = &route{way: byDetour, room: detourRoom}
	}
	return l.detour
}

// startDetour sends the frames that wait for a detour, unless too many batches are on their way.
func (l *line) startDetour(r *route) {
	if r.senders == maxDetourSenders || len(r.queue) == 0 {
		return
	}
	r.senders++
	l.cfg.Go(func(ctx context.Context) {
		l.mu.Lock()
		defer l.unlock()
		for len(r.queue) > 0 {
			l.sendAround(ctx, r)
		}
		r.senders--
	})
}

// sendAround sends a batch through a third member, and handles the outcomes that come back. It
// releases the mutex meanwhile.
func (l *line) sendAround(ctx context.Context, r *route) {
	question, count := l.appendBatch([]byte{forDetour}, r)
	if count == 0 {
		return
	}
	if len(r.queue) > 0 {
		l.startDetour(r)
	}
	via, to := l.path.Relay(), l.peer
	began := l.env.Clock()
	usual, limit := l.path.DetourTime(len(question))
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	l.unlock()
	outcomes, err := l.cfg.Relays.CallThrough(ctx, via, to, question, count*outcomeFrameSize)
	l.mu.Lock()
	if err == nil {
		by := l.arrive(r)
		if by.now.Sub(began) < usual && len(question) > l.datagrams.room {
			l.path.NotePromptDetour()
		}
		err = eachFrame(outcomes, func(f frame) error {
			l.takeReply(f, &by)
			return nil
		})
	}
	if err != nil && !r.isBroken {
		l.path.NoteBrokenDetour(ctx.Err() != nil)
		l.dropRoute(r)
	}
}

// IsDetour reports whether a call of package rpc is for [Service.HandleDetour].
func IsDetour(question []byte) bool { return len(question) > 0 && question[0] == forDetour }

// HandleDetour handles a batch that the member via has passed on. The result has an outcome for
// each call in it. Answers follow in batches of their own, through the same member.
func (d *Service) HandleDetour(via swim.ID, question []byte) (outcomes []byte, err error) {
	m, _ := link.ReadMessage(question[1:])
	frames, ok := readBatch(m)
	if !ok || via.Addr() == m.From.Addr() {
		return nil, link.ErrMessage
	}
	l, _, err := d.lockForMessage(m)
	if l == nil {
		return nil, cmp.Or(err, peer.ErrNotMember)
	}
	defer l.unlock()
	err = eachFrame(frames, func(f frame) error {
		if f.kind == link.KindReceipt { // A comparison has these, and must not move the detour.
			return l.takeReceipts(f)
		}
		by := l.arrive(l.openDetour())
		isSmallCall := isCall(f.kind) && f.kind != link.KindAgain && f.size() <= l.datagrams.room
		l.path.NoteRelayed(via, isSmallCall, by.now)
		if !isCall(f.kind) {
			return l.take(f, &by)
		}
		result, r, err := l.accept(f, &by)
		if r != nil && r.answer != nil {
			l.reply(r, r.route)
		}
		reply := frame{kind: link.KindDone, number: f.number, head: []byte{byte(result)}}
		outcomes = reply.appendTo(outcomes)
		return err
	})
	return outcomes, err
}
