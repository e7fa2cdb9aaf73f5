package tree

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/selkie-go/selkie/internal/chans"
)

// This file reassigns the tasks of relays that are gone, silent or slow. All functions except
// supervise require Relay.mu.

// A relay gives up on a head that still answers when a task has lasted longestTask times
// Relay.patience.
const longestTask = 100

// supervise reviews the links in each interval, until there is none.
func (r *Relay) supervise(ctx context.Context) {
	ticker := time.NewTicker(r.interval)
	defer ticker.Stop()
	for goesOn := true; goesOn; {
		if chans.Await(ctx, ticker.C) != nil {
			return
		}
		view := r.cfg.View()
		r.mu.Lock()
		r.reviewAll(view)
		goesOn = len(r.links) > 0
		if !goesOn {
			r.links = nil
			r.reviewed = nil
			r.isSupervising = false
		}
		r.mu.Unlock()
	}
}

func (r *Relay) reviewAll(view *View) {
	r.reviewed = view
	links := slices.Collect(maps.Values(r.links))
	r.isOverloaded = slices.ContainsFunc(links, r.isLate) && r.cfg.HasBacklog()
	for _, l := range links {
		r.review(l, view)
	}
}

// isLate reports whether a batch is slow to reach a head that is not silent.
func (r *Relay) isLate(l *link) bool {
	b := l.untaken()
	return b != nil && !l.isSilent && time.Since(b.tasks[0].since) > r.patience/3
}

func (r *Relay) review(l *link, view *View) {
	isOld := func(t task) bool { return time.Since(t.since) > r.patience }
	isAncient := func(t task) bool { return time.Since(t.since) > longestTask*r.patience }
	switch i, isActive := view.search(positionOf(l.to)); {
	case !isActive:
		r.dissolve(l)
	case l.isSilent || view.nodes[i].isSuspect:
		if l.hasShared() && (view.nodes[i].isSuspect || r.avoid(l.to)) {
			r.relieve(l, isShared)
		}
		abandonAll(append(l.removeOpen(isOld), l.removeQueued(isOld)...))
	case !r.isOverloaded && len(l.queue) > 0 && time.Since(l.queue[0].since) > r.patience/3:
		if l.hasShared() && r.avoid(l.to) {
			r.relieve(l, func(t task) bool { return isShared(t) && !t.job.isBulky })
		}
		abandonAll(l.removeQueued(isOld))
	}
	abandonAll(append(l.removeOpen(isAncient), l.removeQueued(isAncient)...))
}

// isShared reports whether a task has other members beside its head.
func isShared(t task) bool { return t.span.count > 1 }

func (l *link) hasShared() bool {
	return slices.ContainsFunc(l.queue, isShared) || slices.ContainsFunc(l.open, func(b *batch) bool { return isShared(b.tasks[0]) })
}

// dissolve leaves out the head of a link, and passes its tasks on to the members behind it.
func (r *Relay) dissolve(l *link) {
	all := func(task) bool { return true }
	for _, t := range append(l.removeOpen(all), l.removeQueued(all)...) {
		r.passOn(t)
		t.span = span{t.head, 1}
		t.abandon()
	}
	if l.cancel != nil {
		l.cancel()
	}
}

// relieve bypasses the head of a link. It also resends the matching open batches, or later batches
// would overtake them.
func (r *Relay) relieve(l *link, resends func(task) bool) {
	for _, t := range append(l.removeOpen(resends), l.removeQueued(isShared)...) {
		r.bypass(t)
		t.job.release()
	}
}

func abandonAll(tasks []task) {
	for _, t := range tasks {
		t.abandon()
	}
}

// removeOpen removes the batches whose first task matches, and returns their tasks.
func (l *link) removeOpen(matches func(task) bool) (removed []task) {
	l.open = slices.DeleteFunc(l.open, func(b *batch) bool {
		isMatch := matches(b.tasks[0])
		if isMatch {
			removed = append(removed, b.tasks...)
		}
		return isMatch
	})
	return removed
}

func (l *link) removeQueued(matches func(task) bool) (removed []task) {
	l.queue = slices.DeleteFunc(l.queue, func(t task) bool {
		isMatch := matches(t)
		if isMatch {
			removed = append(removed, t)
		}
		return isMatch
	})
	return removed
}
