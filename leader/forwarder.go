package leader

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/leader/internal/roster"
	"github.com/selkie-go/selkie/leader/internal/wire"
)

// maxForwarded limits both the messages that a voter forwards at a time, and the members to which
// it forwards notices.
const maxForwarded = 256

// A forwarder serves the members of release 0.12 that cannot reach Raft's leader. It passes their
// requests on in another topic, so none is forwarded twice. It repeats nothing, because a member
// that gets no answer asks again.
type forwarder struct {
	inbox, requests, notices *selkie.Topic
	roster                   *roster.Roster
	slots                    chan struct{}

	mu      sync.Mutex
	senders map[selkie.ID]time.Time // senders has the time of each member's latest request.
}

func newForwarder(node *selkie.Node, r *roster.Roster) *forwarder {
	return &forwarder{
		inbox: node.Topic(wire.ForwardTopic), requests: node.Topic(wire.RequestTopic), notices: node.Topic(wire.NoticeTopic),
		roster: r, slots: make(chan struct{}, maxForwarded), senders: map[selkie.ID]time.Time{},
	}
}

func (f *forwarder) run(ctx context.Context) {
	for m := range f.inbox.Receive(ctx) {
		f.remember(m.From)
		deadline, hasDeadline := m.Deadline()
		if !hasDeadline || !f.start(ctx, min(time.Until(deadline), wire.MaxTTL), func(ctx context.Context) { f.forwardRequest(ctx, m) }) {
			_ = m.Refuse("the request has no deadline, or this voter is forwarding too many")
		}
	}
}

func (f *forwarder) forwardRequest(ctx context.Context, m selkie.Message) {
	if view := f.roster.View(); view.HasLeader() {
		if reply, err := f.requests.Request(ctx, view.Leader.Member.ID, m.Payload); err == nil {
			_ = m.Respond(reply)
			return
		}
	}
	_ = m.Refuse("this voter cannot reach Raft's leader either")
}

// forwardNotice relays the leader's "lease is free" notice to recent senders, whom the leader knows
// only through this voter.
func (f *forwarder) forwardNotice(ctx context.Context, m selkie.Message) {
	if m.From != f.roster.View().Leader.Member.ID {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.prune()
	for sender := range f.senders {
		f.start(ctx, time.Second, func(ctx context.Context) { _ = f.notices.Send(ctx, sender, m.Payload) })
	}
}

// start runs a task in the background for a limited time, and returns false if too many are
// running.
func (f *forwarder) start(ctx context.Context, most time.Duration, task func(context.Context)) bool {
	select {
	case f.slots <- struct{}{}:
	default:
		return false
	}
	go func() {
		ctx, cancel := context.WithTimeout(ctx, most)
		defer cancel()
		task(ctx)
		<-f.slots
	}()
	return true
}

func (f *forwarder) remember(sender selkie.ID) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.prune()
	if _, ok := f.senders[sender]; ok || len(f.senders) < maxForwarded {
		f.senders[sender] = time.Now()
	}
}

func (f *forwarder) prune() {
	maps.DeleteFunc(f.senders, func(_ selkie.ID, asked time.Time) bool { return time.Since(asked) > 2*wire.WatchInterval })
}
