package leader

import (
	"context"
	"sync"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/leader/internal/roster"
	"github.com/selkie-go/selkie/leader/internal/wire"
)

// minSilence is how long a request must have gone unanswered for its cancellation to count as a
// route failure.
const minSilence = time.Second

// A router carries requests to Raft's leader. After a failure it tries the other voters in turn,
// which forward them, so that one broken path does not cut a member off from a majority. Each
// request takes only one route.
type router struct {
	ctx               context.Context // The end of ctx stops the probes.
	direct, forwarded *selkie.Topic
	roster            *roster.Roster

	mu       sync.Mutex
	current  route
	probedAt time.Time // probedAt is when the direct path was last probed.
}

// A route leads to the leader of one term.
type route struct {
	leader roster.Peer
	via    selkie.ID // via is the leader itself, or a voter that forwards.
}

func directRoute(leader roster.Peer) route { return route{leader, leader.Member.ID} }

func (r route) isDirect() bool { return r.via == r.leader.Member.ID }

func (r *router) exchange(ctx context.Context, leader roster.Peer, requests ...wire.Request) ([]wire.Reply, error) {
	taken := r.choose(leader)
	began := time.Now()
	topic := r.forwarded
	if taken.isDirect() {
		topic = r.direct
	}
	replies, err := wire.Exchange(ctx, topic, taken.via, requests)
	if err != nil && (ctx.Err() == nil || time.Since(began) >= minSilence) {
		r.replace(taken, r.after(taken))
	}
	return replies, err
}

// choose returns the route to a leader. While that is a detour, it occasionally probes the direct
// path.
func (r *router) choose(leader roster.Peer) route {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !isSameTerm(r.current.leader, leader) {
		r.current = directRoute(leader)
	}
	if !r.current.isDirect() && time.Since(r.probedAt) >= wire.WatchInterval {
		r.probedAt = time.Now()
		go r.probe(r.current)
	}
	return r.current
}

func (r *router) probe(detour route) {
	ctx, cancel := context.WithTimeout(r.ctx, minSilence)
	defer cancel()
	if _, err := wire.Ask(ctx, r.direct, detour.leader.Member.ID, wire.Request{Op: wire.OpDescribe}); err == nil {
		r.replace(detour, directRoute(detour.leader))
	}
}

// replace changes the route, unless another request has done so already.
func (r *router) replace(old, next route) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if isSameTerm(r.current.leader, old.leader) && r.current.via == old.via {
		r.current = next
	}
}

// after returns the route to try when one has failed. After the last voter, it wraps around to the
// direct route.
func (r *router) after(failed route) route {
	view, isNext := r.roster.View(), failed.isDirect()
	for _, seat := range view.Seats {
		peer, ok := view.Voter(seat.ID)
		if !ok || peer.Member.Self || seat.ID == failed.leader.Tag.ID || failed.leader.Member.Self {
			continue
		}
		if isNext {
			return route{failed.leader, peer.Member.ID}
		}
		isNext = peer.Member.ID == failed.via
	}
	return directRoute(failed.leader)
}
