package leader

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/selkie-go/selkie/leader/internal/wire"
)

// A renewer renews all the leases that this member holds through Lead in one request. It sends the
// next only after the answer, so slow voters get fewer requests.
type renewer struct {
	client *client
	added  chan struct{}

	mu     sync.Mutex
	leases map[*Lease]struct{}
}

func newRenewer(c *client) *renewer {
	return &renewer{client: c, added: make(chan struct{}, 1), leases: map[*Lease]struct{}{}}
}

func (r *renewer) add(l *Lease) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.leases[l] = struct{}{}
	signal(r.added)
}

func (r *renewer) remove(l *Lease) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.leases, l)
}

// valid returns the valid leases that a group has granted, and whether there are leases at all.
func (r *renewer) valid(group wire.GroupID) (leases []*Lease, hasAny bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for l := range r.leases {
		if l.group == group && l.Valid() && len(leases) < wire.MaxLeases {
			leases = append(leases, l)
		}
	}
	return leases, len(r.leases) > 0
}

func (r *renewer) run(ctx context.Context) {
	interval := r.client.timing.renewal()
	for ctx.Err() == nil {
		began, group := time.Now(), r.client.roster.View().Group
		leases, hasAny := r.valid(group)
		if !hasAny {
			select {
			case <-r.added:
			case <-ctx.Done():
			}
			continue
		}
		if len(leases) > 0 {
			r.renew(ctx, group, leases)
		}
		sleep(ctx, interval-time.Since(began), nil)
	}
}

// renew makes one renewal. The leases run out by themselves if it keeps failing.
func (r *renewer) renew(ctx context.Context, group wire.GroupID, leases []*Lease) {
	ctx, cancel := context.WithTimeout(ctx, r.client.timing.validity())
	defer cancel()
	request := wire.Request{Op: wire.OpRenew, Group: group}
	for _, l := range leases {
		request.Tokens = append(request.Tokens, l.token)
	}
	a, err := r.client.askThrough(ctx, nil, request, urgent)
	if err != nil || a.Outcome != wire.OK {
		return
	}
	for _, l := range leases {
		if slices.Contains(a.Lost, l.token) {
			l.isEvicted.Store(slices.Contains(a.Evicted, l.token))
			l.end()
		} else {
			l.extend(a.sent)
		}
	}
}
