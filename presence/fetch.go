package presence

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/selkie-go/selkie"
)

// A fetch asks for a small page first, which fits into a datagram and closes most gaps. Only a
// member that has answered is asked for large pages, so silent members cannot hold up the copies of
// the others.
const (
	smallPage        = 1000
	largePage        = 128 << 10
	maxSmallRequests = 64
	maxLargeRequests = 8
	requestTimeout   = 30 * time.Second
	firstRetry       = time.Second
	lastRetry        = 8 * time.Second
)

// slots limit how many requests run at once.
type slots chan struct{}

// startFetch begins to ask an active member for the changes that we lack, unless that is under way.
// The mutex is held.
func (t *Table) startFetch(r *replica) {
	if r.stopFetch != nil || !r.member.State.Active() {
		return
	}
	ctx, stop := context.WithCancel(t.ctx)
	r.stopFetch = stop
	r.incomplete = errNotCopied
	go t.fetch(ctx, r, r.member.ID)
}

// fetch reads pages until the context ends, which it does when the replica is complete or the
// member is gone.
func (t *Table) fetch(ctx context.Context, r *replica, member selkie.ID) {
	size, nextSize, pause := smallPage, largePage, firstRetry
	for ctx.Err() == nil {
		err := t.fetchPage(ctx, r, member, size)
		if err == nil {
			size = nextSize
			pause = firstRetry
			continue
		}
		if size == largePage {
			nextSize = smallPage // The link is very slow, or carries only datagrams.
		}
		sleep(ctx, pause)
		size = smallPage
		pause = min(2*pause, lastRetry)
	}
}

func (t *Table) fetchPage(ctx context.Context, r *replica, member selkie.ID, size int) error {
	running := t.smallRequests
	if size == largePage {
		running = t.largeRequests
	}
	select {
	case running <- struct{}{}:
		defer func() { <-running }()
	case <-ctx.Done():
		return ctx.Err()
	}
	t.mu.RLock()
	question := fetchRequest{sender: t.journal.position, cursor: r.cursor, limit: size}
	t.mu.RUnlock()
	answer, err := t.request(ctx, member, question.encode(), requestTimeout)

	t.mu.Lock()
	defer t.mu.Unlock()
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if errors.Is(err, selkie.ErrNoTopic) {
		t.view.clear(&r.share)
		r.cursor = cursor{}
		t.finishFetch(r)
		return nil
	}
	if err == nil {
		err = t.takePage(r, question.cursor, answer)
	}
	if err != nil {
		r.incomplete = err
	}
	return err
}

// takePage applies the answer to a request with a cursor. The mutex is held.
func (t *Table) takePage(r *replica, asked cursor, answer []byte) error {
	page, err := decodeDelta(answer)
	if err != nil || !page.answers(asked) {
		t.counters.Malformed++
		return errMalformed
	}
	if !t.hasRoom(r, page) {
		return fmt.Errorf("%w: the table has reached its ceiling of %d bytes", selkie.ErrFull, t.limits.ceiling)
	}
	if page.after == 0 {
		if r.cursor != asked {
			return nil // Broadcasts have overtaken the answer, which could undo them.
		}
		r.beginCopy(&t.view, page)
		t.counters.Copies++
	}
	r.apply(&t.view, page)
	if page.through == page.latest {
		t.finishFetch(r)
	}
	return nil
}

// finishFetch shows a complete replica. A broadcast that still leaves a gap starts the next fetch.
// The mutex is held.
func (t *Table) finishFetch(r *replica) {
	r.finish(&t.view)
	for _, d := range r.endFetch() {
		t.takeBroadcast(r, d)
	}
}

// takeBroadcast applies a broadcast, or fetches what is missing before it. The mutex is held.
func (t *Table) takeBroadcast(r *replica, d delta) {
	switch {
	case r.canTake(d) && t.hasRoom(r, d):
		r.apply(&t.view, d)
	case r.member.State.Active():
		if r.stopFetch != nil {
			r.postpone(d)
		}
		t.startFetch(r)
	}
}

// hasRoom reports whether all entries of the delta's sender fit within the table's hard size limit.
// A replica may reach twice the per-member limit, because it keeps outdated entries during a full
// copy. The mutex is held.
func (t *Table) hasRoom(r *replica, d delta) bool {
	return t.view.size-r.size+d.size <= t.limits.ceiling && r.size <= 2*t.limits.own
}

func (t *Table) request(ctx context.Context, to selkie.ID, question []byte, timeout time.Duration) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return t.topic.Request(ctx, to, question)
}

// sleep waits for some time, or until the context ends.
func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}
