package leader

import (
	"context"
	"sync"

	"github.com/selkie-go/selkie/leader/internal/roster"
	"github.com/selkie-go/selkie/leader/internal/wire"
)

// A batcher keeps one batch of requests on its way to the leader, however many contenders a member has. Separate requests
// would queue up before Raft's heartbeats on a slow link, and each election that this caused would repeat them all.
type batcher struct {
	send func(leader roster.Peer, requests []wire.Request) ([]wire.Reply, error)

	mu        sync.Mutex
	waiting   []*call
	isSending bool
}

type call struct {
	ctx     context.Context
	leader  roster.Peer
	request wire.Request

	done  chan struct{}
	reply wire.Reply
	err   error
}

func (b *batcher) do(ctx context.Context, leader roster.Peer, r wire.Request) (wire.Reply, error) {
	c := &call{ctx: ctx, leader: leader, request: r, done: make(chan struct{})}
	b.mu.Lock()
	b.waiting = append(b.waiting, c)
	if !b.isSending {
		b.isSending = true
		go b.drain()
	}
	b.mu.Unlock()
	if err := await(ctx, c.done); err != nil {
		return wire.Reply{}, err
	}
	return c.reply, c.err
}

func (b *batcher) drain() {
	for calls := b.take(); len(calls) > 0; calls = b.take() {
		requests := make([]wire.Request, len(calls))
		for i, c := range calls {
			requests[i] = c.request
		}
		replies, err := b.send(calls[0].leader, requests)
		for i, c := range calls {
			if c.err = err; err == nil {
				c.reply = replies[i]
			}
			close(c.done)
		}
	}
}

// take returns the next calls for one leader, and forgets those whose callers no longer wait.
func (b *batcher) take() (calls []*call) {
	b.mu.Lock()
	defer b.mu.Unlock()
	var rest []*call
	for _, c := range b.waiting {
		switch {
		case c.ctx.Err() != nil:
		case len(calls) == 0 || len(calls) < wire.MaxBatch && isSameTerm(c.leader, calls[0].leader):
			calls = append(calls, c)
		default:
			rest = append(rest, c)
		}
	}
	b.waiting, b.isSending = rest, len(calls) > 0
	return calls
}

func isSameTerm(a, b roster.Peer) bool { return a.Member.ID == b.Member.ID && a.Tag.Term == b.Tag.Term }
