package replication

import (
	"context"
	"errors"

	"github.com/selkie-go/selkie/swim"
)

// A demand asks [Maps.Run] for a copy, and gets its result.
type demand struct {
	from swim.ID
	done chan<- error
}

var errSourceIsJoining = errors.New("that member is still copying the maps itself")

// CatchUp returns nil once we have all entries that a member had when it was asked. It takes its
// turn among the repairs, so no entry travels twice. A copy that has begun outlasts the context.
func (m *Maps) CatchUp(ctx context.Context, from swim.ID) error {
	done := make(chan error, 1)
	select {
	case m.demands <- demand{from, done}:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (m *Maps) copyWhole(ctx context.Context, from swim.ID) error {
	flags, err := m.repair(ctx, from, true)
	if err == nil && flags&flagComplete == 0 {
		return errSourceIsJoining
	}
	return err
}
