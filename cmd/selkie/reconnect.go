package main

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"iter"
	"maps"
	"net/http"
	"slices"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/internal/api/describe"
)

const reconnectHelp = "keep trying if the agent is gone, instead of exiting"

// follow returns the values of a stream of the agent, and at its end an error for people. If it
// reconnects, it says each new reason for an interruption on standard error, and calls interrupted.
// Otherwise it does so only when the token changes.
func follow[T any](ctx context.Context, a *app, open func(*remote) iter.Seq2[T, error], reconnects bool, interrupted func()) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		var none T
		from, err := a.dial()
		if err != nil {
			yield(none, err)
			return
		}
		stream := open(from)
		switch {
		case reconnects:
			stream = client.Reconnect(ctx, stream)
		case from.tokenFile != nil:
			reopen := func() iter.Seq2[T, error] { return open(from) }
			stream = acrossTokens(ctx, from.tokenFile, reopen, func() {
				a.say("selkie: the token has changed; connecting again")
				interrupted()
			})
		}
		var failure error
		var said string
		for value, err := range stream {
			if failure != nil && said != failure.Error() { // The stream goes on, so that failure was not the final one.
				said = failure.Error()
				a.say("selkie: %s; trying again", said)
			}
			failure = from.explain(ctx, err)
			if err != nil {
				interrupted()
				continue
			}
			if said != "" {
				a.say("connected to the agent at %v", from.name)
				said = ""
			}
			wantsMore := yield(value, nil)
			if !wantsMore {
				return
			}
		}
		if failure == nil || ctx.Err() != nil {
			failure = from.gone(ctx)
		}
		yield(none, failure)
	}
}

// mirrorMap is watchMap that outlasts the agent. What it prints always adds up to the map.
func (a *app) mirrorMap(ctx context.Context, name string) error {
	printed := make(mapDigest)
	open := func(r *remote) iter.Seq2[client.Batch, error] { return needingBatches(r.WatchMapBatches(ctx, name)) }
	for batch, err := range follow(ctx, a, open, true, func() {}) {
		if err != nil {
			return err
		}
		for _, e := range printed.update(batch) {
			if err := a.printEntry(e); err != nil {
				return err
			}
		}
	}
	return nil
}

// needingBatches explains the refusal of an agent that has no stream of batches. The name of the
// map was checked before.
func needingBatches(stream iter.Seq2[client.Batch, error]) iter.Seq2[client.Batch, error] {
	return func(yield func(client.Batch, error) bool) {
		stream(func(batch client.Batch, err error) bool {
			refusal, isRefused := errors.AsType[*client.Error](err)
			if isRefused && refusal.Status == http.StatusBadRequest && refusal.Reason != "" {
				err = exit.Errorf(exit.Failed, "the agent is too old for --reconnect: upgrade it")
			}
			return yield(batch, err)
		})
	}
}

// exactKey returns the key of an entry, even if it is not valid UTF-8.
func exactKey(e client.Entry) string { return cmp.Or(string(e.KeyBytes), e.Key) }

// A mapDigest has the keys of a map, with the hashes of their values.
type mapDigest map[string][sha256.Size]byte

// update applies a batch, and returns the changes that it makes.
func (d mapDigest) update(batch client.Batch) (changes []client.Entry) {
	if batch.Snapshot {
		deleted := maps.Clone(d)
		for _, e := range batch.Entries {
			delete(deleted, exactKey(e))
		}
		for _, key := range slices.Sorted(maps.Keys(deleted)) {
			delete(d, key)
			changes = append(changes, describe.Entry(selkie.Entry{Key: key}))
		}
	}
	for _, e := range batch.Entries {
		key := exactKey(e)
		hash := sha256.Sum256(e.Value)
		switch {
		case e.Deleted:
			delete(d, key)
		case d[key] == hash:
			continue
		default:
			d[key] = hash
		}
		changes = append(changes, e)
	}
	return changes
}
