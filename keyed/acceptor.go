package keyed

import (
	"errors"
	"maps"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/keyed/internal/plan"
)

// This file answers the polls of coordinators, and decides which plan a host follows (rule T2).

// longestDrain is how long a host waits for its yielding parts before it accepts a plan.
const longestDrain = time.Second

// An acceptor has one host's promises.
type acceptor struct {
	host   *host
	opened time.Time

	confirmed atomic.Pointer[time.Time]    // A majority has followed our coordinator then.
	version   atomic.Pointer[plan.Version] // It is that of the committed plan.

	mu        sync.Mutex
	promised  plan.Ballot
	accepted  *plan.Plan
	committed *plan.Plan
	votedAt   time.Time // The latest vote has had this time as its clock.
	senders   map[plan.Process]sender
}

// A sender is a host whose batches this one takes.
type sender struct {
	number uint64 // It is that of its latest batch.
	heard  time.Time
}

func (a *acceptor) init(h *host) {
	a.host = h
	a.opened = h.now()
	a.senders = make(map[plan.Process]sender)
	a.version.Store(new(plan.Version))
}

func (a *acceptor) committedVersion() plan.Version { return *a.version.Load() }

// confirmedAge returns how long ago a majority has last confirmed this host.
func (a *acceptor) confirmedAge(now time.Time) time.Duration {
	confirmed := a.confirmed.Load()
	if confirmed == nil {
		return math.MaxInt64
	}
	return age(*confirmed, now)
}

func (a *acceptor) receive(polls *selkie.Topic) {
	for m := range polls.Receive(a.host.ctx) {
		p, err := readPoll(m.Payload)
		if err != nil {
			_ = m.Refuse(err.Error()) // The coordinator may be gone.
			continue
		}
		answer, hasAccepted := a.answer(&p)
		if hasAccepted {
			a.drain()
		}
		_ = m.Respond(answer.encode()) // So may this one.
	}
}

// answer follows a poll, unless the host has promised a higher ballot.
func (a *acceptor) answer(p *poll) (v vote, hasAccepted bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	h := a.host
	v = vote{process: h.self, isStranger: p.shape != h.shape, hasTable: a.accepted != nil}
	if v.isStranger {
		return v, false
	}
	now := h.now()
	if p.ballot.Compare(a.promised) >= 0 {
		a.promised = p.ballot
		a.commit(p.committed)
		a.takeGrant(p) // Any earlier, a part could serve its old copy before the plan has put that in doubt.
		hasAccepted = a.accept(p.proposal)
		a.votedAt = now
		v.clock = now.Sub(a.opened)
	}
	v.promised = a.promised
	v.accepted = a.accepted.VersionOrZero()
	v.committed = a.committed.VersionOrZero()
	v.hasLease = a.confirmedAge(now) < hostLease
	v.hasData = h.bytes.Load() > 0
	v.isCurrent = a.confirmedAge(now) < leastSilence
	v.filled = h.filled()
	v.gone = h.goneOf(a.accepted)
	if v.accepted != p.known {
		v.plan = a.accepted
	}
	return v, hasAccepted
}

// takeGrant renews the host's lease. A grant counts back from the latest vote, whose time is known
// by both clocks, so that a suspension since then shortens the lease.
func (a *acceptor) takeGrant(p *poll) {
	const slack = 2 * roundTime
	before := a.votedAt.Sub(a.opened) - p.grant
	if p.grantee == a.host.self && before >= 0 && before <= slack {
		a.confirmed.Store(new(a.votedAt.Add(-before)))
	}
}

// accept stops the parts that the plan gives to others. The mutex is held.
func (a *acceptor) accept(proposal *plan.Plan) bool {
	if proposal == nil || !proposal.IsLive(a.host.self) {
		return false
	}
	isLate := proposal.Version.Ballot == a.accepted.VersionOrZero().Ballot && proposal.Version.Number <= a.accepted.Version.Number
	if isLate {
		return false
	}
	a.accepted = proposal
	for i := range a.host.parts {
		a.host.parts[i].yield(&proposal.Places[i])
	}
	return true
}

// drain lets the calls of the yielding parts end, so that a planned handover fails none.
func (a *acceptor) drain() {
	began := time.Now()
	for i := range a.host.parts {
		for a.host.parts[i].isDraining(a.host.now()) && time.Since(began) < longestDrain {
			if !sleep(a.host.ctx, time.Millisecond, nil) {
				return
			}
		}
	}
}

// commit follows the accepted plan, if it has a version that is known to be committed. The mutex is
// held.
func (a *acceptor) commit(version plan.Version) {
	if a.accepted == nil || a.accepted == a.committed || a.accepted.Version != version {
		return
	}
	before := a.committed
	a.committed = a.accepted
	a.version.Store(&version)
	maps.DeleteFunc(a.senders, func(process plan.Process, _ sender) bool {
		_, isListed := a.committed.Host(process)
		return !isListed
	})
	a.host.apply(before, a.committed, a.quietUntil())
}

// quietUntil returns when no excluded host can rely on a lease from this one any more (rule T6).
// The hosts that are live have stopped by themselves.
func (a *acceptor) quietUntil() (until time.Time) {
	for process, s := range a.senders {
		if ends := s.heard.Add(withDrift(readLease)); !a.committed.IsLive(process) && ends.After(until) {
			until = ends
		}
	}
	return until
}

var (
	errExcluded = errors.New("keyed: the sender is not a live host of this member's plan")
	errLate     = errors.New("keyed: a later batch has arrived before this one")
)

// admit returns nil if a batch may be applied. That promises not to serve any part of its sender for
// the time of a read lease.
func (a *acceptor) admit(head batchHead) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.commit(head.version)
	switch {
	case !a.committed.IsLive(head.from):
		return errExcluded
	case head.number <= a.senders[head.from].number:
		return errLate
	}
	a.senders[head.from] = sender{number: head.number, heard: a.host.now()}
	return nil
}

// latest returns the accepted plan, which may be nil.
func (a *acceptor) latest() *plan.Plan {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.accepted
}
