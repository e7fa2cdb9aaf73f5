package server

import (
	"context"
	"sync"
	"time"

	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/internal/escape"
	"github.com/selkie-go/selkie/internal/explain"
)

const (
	leasePatience = 300 * time.Millisecond // An overview waits this long for the voters.
	leaseMaxAge   = 5 * time.Second        // After that, it may show an earlier answer of up to this age.
)

// A leaseView caches the voters' answer, so that an overview does not wait for a missing majority.
// All overviews share one request at a time. The zero value is ready to use.
type leaseView struct {
	mu       sync.Mutex
	pending  chan struct{} // The channel is closed when the running request ends, and is nil between requests.
	latest   client.Leader
	answered time.Time
}

// get returns a recent answer of ask, or false if there is none.
func (v *leaseView) get(ctx context.Context, ask func(context.Context) client.Leader) (client.Leader, bool) {
	select {
	case <-v.refresh(context.WithoutCancel(ctx), ask):
	case <-time.After(leasePatience):
	case <-ctx.Done():
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.latest, time.Since(v.answered) < leaseMaxAge
}

func (v *leaseView) refresh(ctx context.Context, ask func(context.Context) client.Leader) <-chan struct{} {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.pending == nil {
		v.pending = make(chan struct{})
		go func() {
			answer := ask(ctx)
			v.mu.Lock()
			defer v.mu.Unlock()
			close(v.pending)
			v.pending = nil
			v.latest = answer
			v.answered = time.Now()
		}()
	}
	return v.pending
}

// leases returns the voters and holders, or nil if the cluster does not use leases.
func (s *Server) leases(ctx context.Context, quote quoter) *explain.Leases {
	if s.cfg.HasLeases == nil || !s.cfg.HasLeases() {
		return nil
	}
	l, isKnown := s.leaseView.get(ctx, s.cfg.Leases)
	if !isKnown {
		return &explain.Leases{Voters: []explain.Voter{}, Unavailable: "the voters have not answered yet"}
	}
	leases := &explain.Leases{
		Voters: []explain.Voter{}, Unavailable: escape.Visible(l.Unavailable), IsUnavailable: l.Founded && l.Holders == nil, GrantsInSeconds: l.GrantsIn.Seconds(),
	}
	for _, v := range l.Voters {
		leases.Voters = append(leases.Voters, explain.Voter{Name: quote(v.Name), Leader: v.Leader, Reachable: v.Reachable})
	}
	if l.Holders != nil {
		leases.Holders = []explain.Holder{}
	}
	for _, h := range l.Holders {
		leases.Holders = append(leases.Holders, explain.Holder{Lease: escape.Visible(h.Lease), Name: quote(h.Name), Member: quote(h.Member), MemberAddr: h.MemberAddr, Token: h.Token})
	}
	for _, t := range l.Tenures {
		leases.Tenures = append(leases.Tenures, explain.Tenure{
			Lease: escape.Visible(t.Lease), Member: quote(t.Member), Token: t.Token, From: t.From, Until: t.Until, BeganEarlier: t.BeganEarlier, Expired: t.Expired,
		})
	}
	return leases
}
