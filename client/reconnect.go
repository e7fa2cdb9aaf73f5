package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"math/rand/v2"
	"net/http"
	"net/url"
	"time"
)

// The pause before a reconnection doubles from firstPause up to longestPause.
const (
	firstPause   = 50 * time.Millisecond
	longestPause = time.Second
)

var errEnded = fmt.Errorf("client: the member has ended the stream: %w", io.ErrUnexpectedEOF)

// Reconnect opens a stream again whenever it ends, such as when the agent restarts. It is meant for
// [Client.Events], [Client.WatchServices] and [Client.WatchMapBatches], which begin with the whole
// state each time.
//
// The sequence has an error for each interruption and each failed attempt, and goes on within a
// second. Keep the state that you have until the next one arrives. The sequence ends with ctx, and
// after an error that would only repeat itself, such as a wrong token or a bad name.
func Reconnect[T any](ctx context.Context, stream iter.Seq2[T, error]) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		var none T
		for pause := firstPause; ; pause = min(2*pause, longestPause) {
			began, failure := time.Now(), errEnded
			for value, err := range stream {
				if err != nil {
					failure = err
					break
				}
				if !yield(value, nil) {
					return
				}
			}
			if ctx.Err() != nil || !yield(none, failure) || !isTemporary(failure) {
				return
			}
			if time.Since(began) > 2*longestPause {
				pause = firstPause
			}
			select {
			case <-time.After(pause/2 + rand.N(pause/2)):
			case <-ctx.Done():
				return
			}
		}
	}
}

// isTemporary reports whether the same request may succeed later.
func isTemporary(err error) bool {
	if refused, ok := errors.AsType[*Error](err); ok {
		return refused.Status == http.StatusTooManyRequests || (refused.Status >= 500 && refused.Status != http.StatusNotImplemented)
	}
	_, isUnreachable := errors.AsType[*url.Error](err)
	return isUnreachable || errors.Is(err, io.ErrUnexpectedEOF)
}
