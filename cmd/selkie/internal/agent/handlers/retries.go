package handlers

import (
	"context"
	"time"

	"github.com/selkie-go/selkie/internal/api/server"
)

// This file carries out the retries that the backlog of a hook plans. A new event never waits for a
// pause, because many scripts fail for all the events that they ignore.

// A runner runs the command for one event.
type runner func(context.Context, server.Event) runResult

// serveInOrder runs the command for a new event, after the failed events about the same member. A
// message is never repeated, because its command may have done a part of its work.
func (h *hook) serveInOrder(ctx context.Context, e server.Event, serve runner) {
	if !isAboutMember(e) {
		serve(ctx, e)
		return
	}
	for older := h.oldestFailed(e); older != nil; older = h.oldestFailed(e) {
		if h.attempt(ctx, older, serve) != runSucceeded {
			break
		}
	}
	h.attempt(ctx, &memberEvent{Event: e}, serve)
}

func (h *hook) oldestFailed(e server.Event) *memberEvent {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.backlog.oldestOf(e)
}

func (h *hook) attempt(ctx context.Context, e *memberEvent, serve runner) runResult {
	result := serve(ctx, e.Event)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.backlog.noteEvent(time.Now(), e, result)
	return result
}

func (h *hook) noteSnapshot(result runResult) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.backlog.noteSnapshot(time.Now(), result)
}

// retryDue runs the command for a failed event whose pause has ended, and reports whether there was
// one. An outdated event is given up instead, unless a later one will correct it.
func (h *hook) retryDue(ctx context.Context, serve runner) bool {
	h.mu.Lock()
	e := h.backlog.next()
	isDue := e != nil && !e.due.After(time.Now())
	isGivenUp := isDue && !h.backlog.isFollowed(e) && h.isOutdated(e.Event)
	if isGivenUp {
		h.backlog.giveUp(time.Now(), e)
	}
	h.mu.Unlock()
	if isGivenUp {
		h.log.Warn("event command is not retried, because the member has changed since", "command", h.command, "event", e.Kind, "member", e.Addr)
	} else if isDue {
		h.attempt(ctx, e, serve)
	}
	return isDue
}

// nextRetry returns a channel that signals the end of the next pause, or nil.
func (h *hook) nextRetry() <-chan time.Time {
	h.mu.Lock()
	defer h.mu.Unlock()
	due := h.backlog.nextDue()
	if due.IsZero() {
		return nil
	}
	return time.After(time.Until(due))
}
