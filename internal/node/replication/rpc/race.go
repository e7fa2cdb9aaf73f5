package rpc

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/selkie-go/selkie/internal/node/paths"
	"github.com/selkie-go/selkie/swim"
)

// A try makes a call on one way, or on several in turn.
type try func(context.Context) outcome

// An outcome is the result of a try.
type outcome struct {
	answer []byte
	err    error
	way    paths.Way // The answer came this way.
	via    swim.ID
}

// isFinal reports whether the call has arrived, so that another way would have the same result.
func (o outcome) isFinal() bool { return o.err == nil || errors.Is(o.err, ErrRefused) }

// failure returns the outcome of a way that has failed, and reports it for [WhenStalled].
func failure(ctx context.Context, err error) outcome {
	stalled, _ := ctx.Value(stalledKey{}).(func())
	if stalled != nil && ctx.Err() == nil && !errors.Is(err, errors.ErrUnsupported) {
		stalled()
	}
	return outcome{err: err}
}

// race begins each try as soon as an earlier one has failed or the previous one has run for patience,
// because it can take seconds to find that a way is dead. It returns the first final outcome, or
// else the failure of the first try. Only that try reports stalls.
func race(ctx context.Context, patience time.Duration, tries ...try) outcome {
	if len(tries) == 0 {
		return outcome{err: errSilent}
	}
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	outcomes := make([]outcome, len(tries))
	ends := make(chan int, len(tries))
	for begun, ended := 0, 0; ended < len(tries); {
		var late <-chan time.Time
		if i, ctx := begun, ctx; i < len(tries) {
			if i > 0 {
				ctx = WhenStalled(ctx, nil)
			}
			running.Go(func() {
				outcomes[i] = tries[i](ctx)
				ends <- i
			})
			begun++
			late = time.After(patience)
		}
		select {
		case <-late:
		case i := <-ends:
			if outcomes[i].isFinal() {
				return outcomes[i]
			}
			ended++
		}
	}
	return outcomes[0]
}
