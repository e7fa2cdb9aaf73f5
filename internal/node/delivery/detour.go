package delivery

import (
	"cmp"
	"context"
	"time"

	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/peer"
	"github.com/selkie-go/selkie/internal/node/replication/rpc"
	"github.com/selkie-go/selkie/swim"
)

// Relays makes calls of package rpc through a third member. Any goroutine but the loop may call it.
type Relays interface {
	// CallThrough returns the answer of the member to, which is asked by the member via.
	CallThrough(ctx context.Context, via, to swim.ID, question []byte, answerSize int) ([]byte, error)
	// FindRelay asks through up to count members at once, beginning with the likeliest. It returns
	// the first that brings an answer.
	FindRelay(ctx context.Context, to swim.ID, question []byte, count int) (via swim.ID, isFound bool)
}

// detours is the part of a path that leads through a third member.
type detours struct {
	detour *route // The detour is nil unless one has worked lately, in either direction.
	isCut  bool   // All our calls take the detour, because no direct way is answered.

	// detourTimeouts counts the detours that were given up since a large batch passed in its usual
	// time. Each doubles the time for the next one, which may merely be slow.
	detourTimeouts int

	isSearching bool
	searchDue   swim.Instant
	searchPause time.Duration
}

const (
	// forDetour is the first byte of a call of package rpc that carries a batch.
	forDetour = 11
	// detourRoom is the size of the largest frame on a detour.
	detourRoom = rpc.MaxSize - 1024
	// maxDetourSenders is how many batches may be on their way through a third member.
	maxDetourSenders = 4
	// A batch usually passes within detourTime and the time that its bytes take at detourRate.
	detourTime, detourRate = 2 * time.Second, 256 << 10
	maxDetourTimeouts      = 6
	// maxSearchPause is the longest time between two searches on a short path.
	maxSearchPause = 4 * time.Second
	// searchedRelays is how many members a search asks.
	searchedRelays = 5
)

// guessDetour asks only the likeliest relay, which is enough for most cuts. A full search may begin
// while it waits.
func (l *line) guessDetour() {
	l.askRelays(1, 8*l.pause, l.detourTimeouts > 0, func(via swim.ID, isFound bool) {
		hasOtherWay := l.isCut || l.moveDue != 0
		if !isFound || hasOtherWay {
			return
		}
		l.useDetour(via)
		// The relay may be far away. A nearer one can still replace it before the calls move.
		if l.moveDue != 0 {
			l.searchDetour(l.env.Clock())
		}
	})
}

// searchDetour looks for a member that reaches the peer, unless that was tried a moment ago. A
// search carries no calls, so that a dead member causes little work for others (rule Q9).
func (l *line) searchDetour(now swim.Instant) {
	if l.isSearching || now < l.searchDue {
		return
	}
	l.searchPause = max(min(l.searchPause*3/2, maxSearchPause), 8*l.pause)
	l.searchDue = now.Add(l.searchPause)
	l.search(l.searchPause, l.detourTimeouts > 0, l.useDetour)
}

// search runs a full search, and passes the relay to found if there is one.
func (l *line) search(timeout time.Duration, needsStreams bool, found func(via swim.ID)) {
	l.isSearching = true
	l.askRelays(searchedRelays, timeout, needsStreams, func(via swim.ID, isFound bool) {
		l.isSearching = false
		if isFound {
			found(via)
		}
	})
}

// askRelays asks count members in the background whether they reach the peer, and passes the first
// that does to done. If needsStreams is set, the question is too large for a datagram.
func (l *line) askRelays(count int, timeout time.Duration, needsStreams bool, done func(via swim.ID, isFound bool)) {
	to := l.peer
	question := l.appendMessage([]byte{forDetour}, frame{kind: link.KindBatch})
	if needsStreams {
		padding := make([]byte, l.datagrams.room/numberSize*numberSize)
		question = frame{kind: link.KindReceipt, rest: padding}.appendTo(question)
	}
	l.cfg.Go(func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		via, isFound := l.cfg.Relays.FindRelay(ctx, to, question, count)
		l.mu.Lock()
		defer l.unlock()
		done(via, isFound && l.peer == to)
	})
}

// useDetour moves the calls that lack a direct way to a detour. Calls that have moved already keep
// their relay, because a change can stall large ones for seconds.
//
// TODO: With distant relays, large calls still stall once more in about one cut of a thousand.
func (l *line) useDetour(via swim.ID) {
	if !l.isCut {
		l.setDetour(via)
	}
	l.searchPause = 0
	l.searchDue = 0
	if l.silentProbes >= cutProbes {
		l.propose(byDetour)
	}
	if l.lacksStreams {
		l.repeatAll()
	}
}

// setDetour makes the detour lead through a member from now on.
func (l *line) setDetour(via swim.ID) {
	if l.detour == nil {
		l.detour = &route{way: byDetour, room: detourRoom}
	}
	l.detour.via = via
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
	via, to := r.via, l.peer
	began := l.env.Clock()
	usual := max(detourTime, 16*l.pause) + time.Duration(len(question))*time.Second/detourRate
	ctx, cancel := context.WithTimeout(ctx, usual<<l.detourTimeouts)
	defer cancel()
	l.unlock()
	outcomes, err := l.cfg.Relays.CallThrough(ctx, via, to, question, count*outcomeFrameSize)
	l.mu.Lock()
	if err != nil && ctx.Err() != nil && !r.isBroken {
		l.detourTimeouts = min(l.detourTimeouts+1, maxDetourTimeouts)
	}
	if err == nil {
		by := l.arrive(r)
		if by.now.Sub(began) < usual && len(question) > l.datagrams.room {
			l.detourTimeouts = 0
		}
		err = eachFrame(outcomes, func(f frame) error {
			l.takeReply(f, &by)
			return nil
		})
	}
	if err != nil {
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
		if f.kind == link.KindReceipt { // A search has only these, and must not move the detour.
			return l.takeReceipts(f)
		}
		l.setDetour(via)
		by := l.arrive(l.detour)
		if !isCall(f.kind) {
			return l.take(f, &by)
		}
		if f.kind != link.KindAgain && f.size() <= l.datagrams.room {
			l.noteCutOfCaller(by.now)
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

// noteCutOfCaller notes that a small call has come by the detour. Our own calls then take it
// without a search, unless the member has lately answered them directly.
func (l *line) noteCutOfCaller(now swim.Instant) {
	if now.Sub(l.heard) >= maxProbePause {
		l.isCut = true
		l.isMissing = true
	}
}
