package leader

import (
	"context"
	"errors"
	"sync"

	"github.com/selkie-go/selkie/leader/internal/wire"
)

// attempts are the calls of [Group.TryAcquire] that are under way. A release can overtake a renewal
// that waits for its batch or for a leader. That renewal would then take the lease again, for a
// holder that has finished.
type attempts struct {
	mu   sync.Mutex
	open map[*attempt]struct{}
}

type attempt struct {
	lease, holder string
	cancel        context.CancelCauseFunc
}

// begin returns the context of an attempt, which ends when its holder releases the lease. The
// caller must call end, which reports whether that has happened.
func (s *attempts) begin(ctx context.Context, r wire.Request) (_ context.Context, end func() (isReleased bool)) {
	ctx, cancel := context.WithCancelCause(ctx)
	a := &attempt{lease: r.Lease, holder: r.Holder, cancel: cancel}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.open == nil {
		s.open = map[*attempt]struct{}{}
	}
	s.open[a] = struct{}{}
	return ctx, func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.open, a)
		cancel(nil)
		return errors.Is(context.Cause(ctx), errReleased)
	}
}

// abort ends the attempts of a holder that releases its lease. Later attempts are not affected.
func (s *attempts) abort(release wire.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for a := range s.open {
		if a.lease == release.Lease && a.holder == release.Holder {
			a.cancel(errReleased)
		}
	}
}
