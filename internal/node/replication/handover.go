package replication

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/selkie-go/selkie/internal/node/replication/rpc"
	"github.com/selkie-go/selkie/internal/replica"
	"github.com/selkie-go/selkie/swim"
)

// This file waits until another member has our entries.

var errNobodyStays = errors.New("no other member stays")

// AwaitJoinedOrSent waits until the maps of the cluster have arrived, or until another member has all our writes and
// broadcasts. Before that, a node that is joining cannot tell to whom it has to hand them over.
func AwaitJoinedOrSent(ctx context.Context, m *Maps, b *Broadcasts) error {
	for {
		completed, progress := m.completed.Next(), m.out.progressIfUnsent()
		for _, c := range b.channels() {
			progress = cmp.Or(progress, c.out.progressIfUnsent())
		}
		if m.IsComplete() || progress == nil {
			return nil
		}
		select {
		case <-completed:
		case <-progress:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// Hurry sends our writes without a pause, and returns the number of the last one.
func (m *Maps) Hurry() uint64 { return m.out.hurry() }

// Sync waits until our writes up to a number are at another member. It returns false and no error if no
// active member stays.
func (m *Maps) Sync(ctx context.Context, last uint64) (isConfirmed bool, err error) {
	began := time.Now()
	var failed error
	for {
		progress, members := m.out.progress.Next(), m.cluster.Members()
		safe := m.out.status().safe
		if safe >= last || len(members.Active()) == 0 {
			return safe >= last, nil
		}
		// The outbox may have dropped some while we were alone, and older members confirm nothing.
		var handing chanMutex
		if time.Since(began) > m.cfg.RoundTrip/4 || m.older.anyActive(members) {
			handing = m.handing
		}
		select {
		case handing <- struct{}{}:
			failed = m.handToAny(ctx, members.Active())
			if handing.unlock(); failed == nil || errors.Is(failed, errNobodyStays) {
				return failed == nil, nil
			}
			_ = sleep(ctx, m.cfg.RoundTrip/8, progress)
		case <-progress:
		case <-time.After(m.cfg.RoundTrip / 8):
		case <-ctx.Done():
		}
		if ctx.Err() != nil {
			return false, fmt.Errorf("%d writes have reached no other member: %w", last-safe, cause(ctx, failed))
		}
	}
}

// cause returns why a context has ended, with the error of the last attempt.
func cause(ctx context.Context, last error) error {
	if last == nil || errors.Is(last, context.Cause(ctx)) {
		return context.Cause(ctx)
	}
	return fmt.Errorf("%w: %w", last, context.Cause(ctx))
}

// HandOver waits until a member that stays has all our entries, whoever wrote them: their writers may have
// handed them to us. There is nothing to do if all others leave, too.
func (m *Maps) HandOver(ctx context.Context) error {
	m.With(func(*replica.Store) { m.out.hurry() }) // after the entries that are arriving
	if m.Status().Matches(0) {
		return nil
	}
	for {
		members := m.cluster.Members()
		err := m.handToAny(ctx, members.Active())
		switch s := m.out.status(); {
		case err == nil:
			m.drain(ctx)
			return nil
		case !errors.Is(err, errNobodyStays):
		case s.safe < s.last && members.anyDown():
			return fmt.Errorf("%d writes have reached nobody who stays: the other members are down", s.last-s.safe)
		default:
			return nil
		}
		if sleep(ctx, m.cfg.RoundTrip/8, nil) != nil {
			return fmt.Errorf("no member has confirmed the maps: %w", cause(ctx, err))
		}
	}
}

// drain gives the outbox a moment to reach all members. A repair would take them seconds.
func (m *Maps) drain(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, m.cfg.RoundTrip)
	defer cancel()
	for {
		progress := m.out.progress.Next()
		if m.out.update(); m.Pending() == 0 || sleep(ctx, m.cfg.RoundTrip, progress) != nil {
			return
		}
	}
}

// maxHanding is with how many members a handover runs at once.
const maxHanding = 8

// handToAny hands our entries to the first of some members that takes them and stays. A member that is
// slow, or has just died, delays the next only for a moment.
func (m *Maps) handToAny(ctx context.Context, members []swim.ID) (failed error) {
	rand.Shuffle(len(members), func(i, j int) { members[i], members[j] = members[j], members[i] })
	var all sync.WaitGroup
	defer all.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make(chan error, maxHanding)
	for running := 0; running+len(members) > 0; {
		if len(members) > 0 && running < maxHanding {
			to := members[0]
			members, running = members[1:], running+1
			all.Go(func() { results <- m.handTo(ctx, to) })
		}
		select {
		case err := <-results:
			if running--; err == nil {
				return nil
			}
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			if !errors.Is(err, errNobodyStays) {
				failed = err
			}
		case <-time.After(m.cfg.RoundTrip / 4):
		}
	}
	return cmp.Or(failed, errNobodyStays)
}

func (m *Maps) handTo(ctx context.Context, to swim.ID) error {
	flags, err := m.repair(ctx, to, false)
	switch {
	case errors.Is(err, rpc.ErrOlder):
		return m.handToOlder(ctx, to)
	case err == nil && flags&flagLeaving != 0:
		return errNobodyStays
	}
	return err
}
