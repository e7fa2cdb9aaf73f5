package main

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"iter"

	"github.com/selkie-go/selkie/client"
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
				a.say(newTokenNotice)
				interrupted()
			})
		}
		report := interruptionReport{app: a, agent: from}
		for value, err := range stream {
			report.observe(ctx, err)
			if err != nil {
				interrupted()
				continue
			}
			wantsMore := yield(value, nil)
			if !wantsMore {
				return
			}
		}
		yield(none, from.explainEnd(ctx, report.failure))
	}
}

const newTokenNotice = "selkie: the token has changed; connecting again"

// An interruptionReport tells the user why a stream was interrupted, and when it is back. It
// reports a failure only after the next attempt, which shows whether the token was the cause.
type interruptionReport struct {
	app   *app
	agent *remote

	failure error  // This is the latest result of the stream.
	token   string // The command had this token of its file at the time of the failure.
	said    string // This notice was printed last. It is empty while the stream works.
}

// observe takes the next result of the stream, which is nil for a value.
func (r *interruptionReport) observe(ctx context.Context, err error) {
	wasCutOff := errors.Is(r.failure, io.ErrUnexpectedEOF)
	token := r.agent.tokenOfFile()
	switch {
	case r.failure == nil:
	case wasCutOff && r.agent.refusesToken(err): // This refusal ends the stream and explains why.
	case wasCutOff && token != r.token:
		r.sayOnce(newTokenNotice)
	default:
		r.sayOnce(fmt.Sprintf("selkie: %v; trying again", r.agent.explain(ctx, r.failure)))
	}
	r.failure = err
	r.token = token
	if err == nil && r.said != "" {
		r.app.say("connected to the agent at %v", r.agent.name)
		r.said = ""
	}
}

func (r *interruptionReport) sayOnce(notice string) {
	if notice != r.said {
		r.app.say("%s", notice)
		r.said = notice
	}
}

// mirrorMap is watchMap that outlasts the agent. What it prints always adds up to the map.
func (a *app) mirrorMap(ctx context.Context, name string) error {
	printed := make(mapDigest)
	open := func(r *remote) iter.Seq2[client.Batch, error] {
		return splitBatches(ctx, r, name, printed)
	}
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

// exactKey returns the key of an entry, even if it is not valid UTF-8.
func exactKey(e client.Entry) string { return cmp.Or(string(e.KeyBytes), e.Key) }

// A mapDigest has the keys of a map, with the hashes of their values.
type mapDigest map[string][sha256.Size]byte

// update applies the entries of a batch, and returns those that change something.
func (d mapDigest) update(batch client.Batch) (changes []client.Entry) {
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
