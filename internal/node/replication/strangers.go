package replication

import (
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/selkie-go/selkie/internal/node/joining"
	"github.com/selkie-go/selkie/internal/replica"
	"github.com/selkie-go/selkie/swim"
)

// This file remembers the identities of other members' copies. A stranger is a member whose copy is
// unrelated to ours (rule K3).

// peers has the identities with which members have last answered us. The zero value is ready for
// concurrent use.
type peers struct {
	mu    sync.Mutex
	known map[swim.ID]replica.Identity

	isReviewing atomic.Bool // A goroutine is asking the strangers again.
}

func (p *peers) of(id swim.ID) (theirs replica.Identity, isKnown bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	theirs, isKnown = p.known[id]
	return theirs, isKnown
}

func (p *peers) note(id swim.ID, theirs replica.Identity) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.known == nil {
		p.known = make(map[swim.ID]replica.Identity)
	}
	p.known[id] = theirs
}

// prune forgets the members that are not active.
func (p *peers) prune(isActive func(swim.ID) bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	maps.DeleteFunc(p.known, func(id swim.ID, _ replica.Identity) bool { return !isActive(id) })
}

// unrelatedTo returns the members whose copies are unrelated to one, sorted by address.
func (p *peers) unrelatedTo(ours replica.Identity) (ids []swim.ID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for id, theirs := range p.known {
		if theirs != ours && ours.IsUnrelated(theirs) {
			ids = append(ids, id)
		}
	}
	slices.SortFunc(ids, func(a, b swim.ID) int { return a.Addr().AddrPort().Compare(b.Addr().AddrPort()) })
	return ids
}

func (m *Maps) isStranger(id swim.ID) bool {
	theirs, isKnown := m.peers.of(id)
	return isKnown && m.Status().identity.IsUnrelated(theirs)
}

// Strangers returns the active members whose copies are unrelated to ours, sorted by address. It
// does not wait: it begins to ask them again, because they may have taken our maps meanwhile.
func (m *Maps) Strangers(isActive func(swim.ID) bool) []swim.ID {
	m.peers.prune(isActive)
	strangers := m.peers.unrelatedTo(m.Status().identity)
	if len(strangers) > 0 && !m.peers.isReviewing.Swap(true) {
		m.cluster.Go(func(ctx context.Context) {
			defer m.peers.isReviewing.Store(false)
			m.review(ctx, strangers)
		})
	}
	return strangers
}

// reviewPeriods is the pause after a stranger was found to be one still.
const reviewPeriods = 2

// review greets strangers in a random order, until one is not related yet.
func (m *Maps) review(ctx context.Context, strangers []swim.ID) {
	for _, i := range rand.Perm(len(strangers)) {
		_, err := m.ask(ctx, strangers[i], m.greeting())
		if err != nil {
			_ = sleep(ctx, reviewPeriods*m.cfg.Period, nil) // The review ends either way.
			return
		}
	}
}

// greetIfNeeded returns nil if writes may be sent to a member. It asks a stranger first, because the
// writes would most likely be refused.
func (m *Maps) greetIfNeeded(ctx context.Context, to swim.ID) error {
	if !m.isStranger(to) {
		return nil
	}
	_, err := m.ask(ctx, to, m.greeting())
	return err
}

// passStranger tells the joining that a member has no maps for us. It returns flagComplete if the
// node has to wait for that member instead, because it is a seed with the maps of a cluster, and
// ours are those of a single machine.
func (m *Maps) passStranger(id swim.ID, flags byte) byte {
	switch {
	case m.cfg.Joining.Standing().IsRefreshing:
		m.noteCopy(joining.Copy{From: id, HasJoined: true})
	case flags&flagComplete != 0 && !m.Status().identity.WasShared() && m.cfg.IsSeed(id):
		return flagComplete
	default:
		m.noteCopy(joining.Copy{From: id})
	}
	return 0
}

// IdentityOf asks a member for the identity of its copy.
func (m *Maps) IdentityOf(ctx context.Context, id swim.ID) (replica.Identity, error) {
	r, err := m.ask(ctx, id, m.greeting())
	if errors.Is(err, replica.ErrUnrelated) || errors.Is(err, errRepeat) {
		return r.From, nil
	}
	return r.From, err
}
