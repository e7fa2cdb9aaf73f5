package tree

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/selkie-go/selkie/internal/chans"
	"github.com/selkie-go/selkie/swim"
)

// A link queues the tasks for one member, their head. It makes one call at a time to keep their
// order. Relay.mu guards it.
type link struct {
	to     swim.ID
	queue  []task
	open   []*batch // These batches await their final reports. The head has taken all but perhaps the last.
	wake   chan struct{}
	cancel func() // cancel ends the running call, and is nil before the first call.

	nextBatch, nextPoll time.Time
	isSilent            bool // The running call has stalled, or the latest call has failed.
}

// enqueue adds a task to the link of its head. The mutex is held.
func (r *Relay) enqueue(t task) {
	t.job.open++
	to := t.ring.nodes[t.head].id
	l := r.links[to]
	if l == nil {
		if r.links == nil {
			r.links = make(map[swim.ID]*link)
		}
		l = &link{to: to, wake: make(chan struct{}, 1)}
		r.links[to] = l
		r.cfg.Go(func(ctx context.Context) { r.serve(ctx, l) })
	}
	l.queue = append(l.queue, t)
	if len(l.queue) == 1 || r.mustNotWait(l) {
		chans.Signal(l.wake)
	}
	if !r.isSupervising {
		r.isSupervising = true
		r.cfg.Go(r.supervise)
	}
}

// serve makes the calls of a link until it has had no tasks for a while.
func (r *Relay) serve(ctx context.Context, l *link) {
	alarm := time.NewTimer(time.Hour)
	defer alarm.Stop()
	for ctx.Err() == nil {
		q, wait := r.next(l)
		switch {
		case len(q.numbers) > 0:
			r.call(ctx, l, q)
			continue
		case wait <= 0:
			return
		}
		alarm.Reset(wait)
		select {
		case <-alarm.C:
		case <-l.wake:
		case <-ctx.Done():
		}
	}
}

// next returns the next question of a link, or how long to wait for it. If it returns neither, it
// has removed the link.
func (r *Relay) next(l *link) (q question, wait time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now, due := time.Now(), l.nextPoll
	hasBatch := len(l.queue) > 0 && len(l.open) < maxAsked && l.untaken() == nil
	switch {
	case hasBatch && r.mustNotWait(l):
		due = now
	case hasBatch:
		due = l.nextBatch
	case len(l.open) == 0:
		wait = l.nextBatch.Add(2 * r.interval).Sub(now)
		if wait <= 0 {
			delete(r.links, l.to)
		}
		return q, wait
	}
	if now.Before(due) {
		return q, due.Sub(now)
	}
	if hasBatch {
		l.cutBatch(r.cfg.BatchSize())
		if len(l.queue) == 0 { // After a full batch, the remaining tasks follow without a pause.
			l.nextBatch = now.Add(r.interval)
		}
	}
	return l.question(), 0
}

// mustNotWait reports whether the next batch of a link gains nothing by waiting for more parcels.
func (r *Relay) mustNotWait(l *link) bool { return r.load.isLight() || l.hasFullBatch() }

// A batch of fullBatch bytes gains nothing by waiting for more parcels. Reports come back with the
// answers to batches, so waiting would also limit the rate of a fast sender.
const fullBatch = 16 << 10

func (l *link) hasFullBatch() bool {
	size := 0
	for _, t := range l.queue {
		size += t.job.size
		if size >= fullBatch {
			return true
		}
	}
	return false
}

// untaken returns the batch that has yet to reach the head, or nil.
func (l *link) untaken() *batch {
	if len(l.open) == 0 || l.open[len(l.open)-1].isTaken {
		return nil
	}
	return l.open[len(l.open)-1]
}

// cutBatch moves the first queued task into a new batch, with as many of the following tasks as
// fit.
func (l *link) cutBatch(room int) {
	count, parcels, first := 0, 0, l.queue[0].arc()
	for _, t := range l.queue {
		room -= t.job.size
		parcels += len(t.job.parcels)
		if count > 0 && (room < 0 || parcels > maxParcels || t.arc() != first) {
			break
		}
		count++
	}
	l.open = append(l.open, &batch{number: rand.Uint64(), tasks: slices.Clone(l.queue[:count])})
	l.queue = slices.Delete(l.queue, 0, count)
}

func (l *link) question() (q question) {
	for _, b := range l.open {
		q.numbers = append(q.numbers, b.number)
	}
	if b := l.untaken(); b != nil {
		q.arc = b.tasks[0].arc()
		for _, t := range b.tasks {
			q.parcels = append(q.parcels, t.job.parcels...)
		}
	}
	return q
}

// call sends a question to the link's member, and processes the delivery reports in its answer.
func (r *Relay) call(ctx context.Context, l *link, q question) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r.mu.Lock()
	l.cancel = cancel
	r.mu.Unlock()
	answer, err := r.cfg.Call(ctx, l.to, q.append(nil), q.arc.isInZone, func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		l.isSilent = l.isSilent || !slices.ContainsFunc(l.open, func(b *batch) bool { return b.tasks[0].job.isBulky })
	})
	reports, isOverloaded, malformed := readAnswer(answer, len(q.numbers))

	r.mu.Lock()
	defer r.mu.Unlock()
	l.isSilent = err != nil || malformed != nil
	if l.isSilent {
		l.nextPoll = time.Now().Add(longestPoll * r.interval)
		return
	}
	if isOverloaded && !r.isOverloaded {
		r.avoid(l.to)
	}
	l.takeReports(q.numbers, reports)
	if len(l.open) > 0 {
		age := time.Since(l.open[0].tasks[0].since)
		l.nextPoll = time.Now().Add(min(max(age/2, r.interval*5/4), longestPoll*r.interval))
	}
}

// longestPoll is the longest gap between polls for reports, in units of Relay.interval. Polls also
// show that the head is alive.
const longestPoll = 3

func (l *link) takeReports(numbers []uint64, reports []batchReport) {
	l.open = slices.DeleteFunc(l.open, func(b *batch) bool {
		r := reports[slices.Index(numbers, b.number)]
		b.isTaken = true
		switch r.state {
		case done:
			b.settle(r)
		case unknown:
			abandonAll(b.tasks)
		}
		return r.state != pending
	})
}
