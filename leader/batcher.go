package leader

import (
	"context"
	"sync"
	"time"

	"github.com/selkie-go/selkie/leader/internal/roster"
	"github.com/selkie-go/selkie/leader/internal/wire"
)

// A batcher keeps one batch of requests in flight to the leader, however many callers a member has.
// Separate requests would queue up ahead of Raft's heartbeats on a slow link, and each election
// that this caused would repeat them all.
type batcher struct {
	ctx  context.Context
	send sendFunc
	size int // A batch has at most size requests. A renewal counts once for each token.
	// spacing is the least time from one batch to the next, unless an urgent call waits.
	spacing time.Duration
	hurry   chan struct{} // hurry has a value while an urgent call waits.
	sentAt  time.Time     // Only drain uses sentAt, so it needs no lock.

	mu        sync.Mutex
	waiting   []*call
	isSending bool
}

// A sendFunc sends requests to a leader, and returns a reply for each.
type sendFunc func(leader roster.Peer, requests []wire.Request) ([]wire.Reply, error)

func newBatcher(ctx context.Context, size int, spacing time.Duration, send sendFunc) *batcher {
	return &batcher{ctx: ctx, send: send, size: size, spacing: spacing, hurry: make(chan struct{}, 1)}
}

// An urgency says whether a request may wait for others that could share its batch.
type urgency bool

const (
	urgent  urgency = true
	patient urgency = false
)

type call struct {
	ctx     context.Context
	leader  roster.Peer
	request wire.Request

	done  chan struct{}
	reply wire.Reply
	err   error
}

func (b *batcher) do(ctx context.Context, leader roster.Peer, r wire.Request, u urgency) (wire.Reply, error) {
	c := b.post(ctx, leader, r, u)
	if err := await(ctx, c.done); err != nil {
		return wire.Reply{}, err
	}
	return c.reply, c.err
}

// post adds a request without waiting for its reply. Requests for one leader are sent in order.
func (b *batcher) post(ctx context.Context, leader roster.Peer, r wire.Request, u urgency) *call {
	c := &call{ctx: ctx, leader: leader, request: r, done: make(chan struct{})}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.waiting = append(b.waiting, c)
	if u == urgent {
		signal(b.hurry)
	}
	if !b.isSending {
		b.isSending = true
		go b.drain()
	}
	return c
}

// isBacklogged reports whether the next batch is full already.
func (b *batcher) isBacklogged() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.waiting) >= b.size
}

func (b *batcher) drain() {
	for b.hasCalls() {
		if rest := b.spacing - time.Since(b.sentAt); rest > 0 {
			sleep(b.ctx, rest, b.hurry)
		}
		calls := b.take()
		if len(calls) == 0 {
			continue
		}
		requests := make([]wire.Request, len(calls))
		for i, c := range calls {
			requests[i] = c.request
		}
		b.sentAt = time.Now()
		replies, err := b.send(calls[0].leader, requests)
		for i, c := range calls {
			c.err = err
			if err == nil {
				c.reply = replies[i]
			}
			close(c.done)
		}
	}
}

// hasCalls reports whether a call waits. If none does, the next one starts drain again.
func (b *batcher) hasCalls() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.isSending = len(b.waiting) > 0
	return b.isSending
}

// take returns the next batch of calls, which all go to one leader. It drops the calls whose
// context has ended.
func (b *batcher) take() (calls []*call) {
	b.mu.Lock()
	defer b.mu.Unlock()
	var rest []*call
	size := 0
	for _, c := range b.waiting {
		if c.ctx.Err() != nil {
			continue
		}
		weight := max(1, len(c.request.Tokens))
		if len(calls) == 0 || (size+weight <= b.size && isSameTerm(c.leader, calls[0].leader)) {
			size += weight
			calls = append(calls, c)
		} else {
			rest = append(rest, c)
		}
	}
	b.waiting = rest
	select {
	case <-b.hurry:
	default:
	}
	if len(rest) > 0 {
		signal(b.hurry)
	}
	return calls
}

func isSameTerm(a, b roster.Peer) bool { return a.Member.ID == b.Member.ID && a.Tag.Term == b.Tag.Term }
