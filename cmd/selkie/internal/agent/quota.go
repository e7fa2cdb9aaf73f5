package agent

import (
	"context"
	"errors"
	"fmt"
	"time"
)

var (
	errBusy     = errors.New("the agent is busy")
	errTimeIsUp = errors.New("the time is up")
)

// A quota limits how many requests of one kind run at a time.
type quota struct {
	running chan struct{}
	kind    string // for people, in the plural
}

func newQuota(most int, kind string) quota { return quota{make(chan struct{}, max(most, 1)), kind} }

// run calls f with a time limit. If the quota is used up, it returns an error that wraps errBusy instead.
func (q quota) run(ctx context.Context, limit time.Duration, f func(context.Context) error) error {
	select {
	case q.running <- struct{}{}:
		defer func() { <-q.running }()
	default:
		return fmt.Errorf("%w: it serves no more than %d %s at a time", errBusy, cap(q.running), q.kind)
	}
	ctx, cancel := context.WithTimeoutCause(ctx, limit, errTimeIsUp)
	defer cancel()
	return f(ctx)
}
