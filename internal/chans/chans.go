// Package chans has the operations on channels that would each take a select statement.
package chans

import (
	"context"
	"time"
)

// Await receives from a channel. If the context ends first, it returns the cause. If both are
// ready, either may win.
func Await[T any](ctx context.Context, c <-chan T) error {
	select {
	case <-c:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// Sleep waits for some time. If the context ends first, it returns the cause.
func Sleep(ctx context.Context, d time.Duration) error { return Await(ctx, time.After(d)) }

// Signal wakes the reader of a channel with room for one signal, now or when it reads next.
func Signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default: // there is a signal already
	}
}

// IsClosed reports whether a channel on which nothing is sent has been closed.
func IsClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
