package leader

import (
	"context"
	"sync"
	"time"

	"github.com/selkie-go/selkie/leader/internal/roster"
	"github.com/selkie-go/selkie/leader/internal/wire"
)

// overdueMargin is how much longer than the previous renewal one must take to be overdue. Renewals
// that keep being slow or keep timing out are never overdue, so they cause no further requests. The
// margin suits the shortest TTL, because a holder in another process may have chosen that.
const overdueMargin = 500 * time.Millisecond

// A hedge is the outcome of repeating a renewal over another route.
type hedge struct {
	route   route
	replies []wire.Reply // replies is nil unless the leader has accepted the copy.
}

// sendHedged sends a renewal, and repeats it over a better route if it becomes overdue (rule G18).
// A lease does not last long enough to try the voters in turn. The original stays open meanwhile,
// so the search delays neither its answer nor the next attempt.
func (r *router) sendHedged(ctx context.Context, taken route, renewal ...wire.Request) ([]wire.Reply, error) {
	defer r.noteRenewal(taken.leader, time.Now())
	ctx, cancel := context.WithCancel(ctx)
	outcome := make(chan *hedge, 1)
	overdue := time.AfterFunc(r.patience(), func() {
		h := r.repeatElsewhere(ctx, taken, renewal)
		outcome <- h
		if h != nil && h.replies != nil {
			cancel()
		}
	})
	replies, err := r.send(ctx, taken, renewal...)
	wasOverdue := !overdue.Stop()
	cancel()
	if err == nil || !wasOverdue {
		return replies, err
	}
	h := <-outcome
	if h == nil {
		return nil, err
	}
	r.adopt(h.route)
	if h.replies == nil {
		return nil, err
	}
	return h.replies, nil
}

// repeatElsewhere sends a copy of a renewal over the fastest route. It returns nil if no route
// works, or if the original has taken the fastest, because a copy would only burden a slow leader.
func (r *router) repeatElsewhere(ctx context.Context, taken route, renewal []wire.Request) *hedge {
	best, ok := r.fastest(ctx, taken.leader)
	if !ok || best.via == taken.via {
		return nil
	}
	replies, err := r.send(ctx, best, renewal...)
	if err != nil || replies[0].Outcome != wire.OK {
		return &hedge{route: best}
	}
	return &hedge{route: best, replies: replies}
}

// fastest probes all routes to a leader at once, and returns the first that answers. It returns
// false if ctx ends before that.
func (r *router) fastest(ctx context.Context, leader roster.Peer) (route, bool) {
	var probes sync.WaitGroup
	defer probes.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	routes := r.routesTo(leader)
	working := make(chan route, len(routes))
	for _, candidate := range routes {
		probes.Go(func() {
			hasAnswered := r.works(ctx, candidate)
			if hasAnswered {
				working <- candidate
			}
		})
	}
	select {
	case first := <-working:
		return first, true
	case <-ctx.Done():
		return route{}, false
	}
}

// patience returns the time after which the next renewal is overdue.
func (r *router) patience() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.renewalTime + overdueMargin
}

func (r *router) noteRenewal(leader roster.Peer, began time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if isSameTerm(r.current.leader, leader) {
		r.renewalTime = time.Since(began)
	}
}

// adopt changes to a route that has just answered. That overrules any voter which the failure of
// another request has chosen meanwhile, because nothing is known about that one.
func (r *router) adopt(working route) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if isSameTerm(r.current.leader, working.leader) {
		r.current = working
	}
}
