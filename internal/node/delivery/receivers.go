package delivery

import (
	"context"
	"slices"
	"time"

	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/swim"
)

// receiveGap is how long messages are still accepted after the last loop over [Service.Receive], as
// a program may start one loop for each message.
const receiveGap = time.Second / 2

// Receive passes the messages of an inbox to yield, until that returns false, the context ends or
// the node is closed. It skips requests whose callers no longer wait.
func (d *Service) Receive(ctx context.Context, inbox *Inbox, yield func(Message) bool) {
	inbox.enter()
	defer inbox.exit()
	for {
		m, ok := inbox.next(ctx.Done(), d.env.Context().Done())
		if ok && m.Request != nil && !m.Request.admit() {
			continue
		}
		if !ok || !yield(m) {
			return
		}
	}
}

func (w *Inbox) enter() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.receivers++
}

// exit notes the end of a call of Receive. Unless another call follows within receiveGap, the inbox
// refuses messages.
func (w *Inbox) exit() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.receivers--
	if w.gap == nil {
		w.gap = time.AfterFunc(receiveGap, w.refuseUnwanted)
	}
	w.gap.Reset(receiveGap)
}

// refuseUnwanted refuses waiting requests and further messages, if nobody receives.
func (w *Inbox) refuseUnwanted() {
	var refused []Message
	w.mu.Lock()
	if w.receivers == 0 {
		w.wanted.Store(false)
		w.direct = slices.DeleteFunc(w.direct, func(m waitingMessage) bool {
			if m.Request != nil {
				w.account(&m, -1)
				refused = append(refused, m.Message)
			}
			return m.Request != nil
		})
	}
	w.mu.Unlock()
	for _, m := range refused {
		_ = m.Request.Refuse("it no longer takes messages") // This fails only after Close.
	}
}

// isMoving reports whether a full queue will soon have room. The mutex is held.
func (w *Inbox) isMoving() bool {
	return w.receivers > 0 && len(w.direct) > 0 && w.clock().Sub(max(w.lastTaken, w.direct[0].since)) < longestLag
}

// wouldExpire reports whether a new request has less time left than the oldest one has waited, while
// requests expire in the queue. Its caller would get no reply in time, and it would take the place
// of a request that can succeed. The mutex is held.
func (w *Inbox) wouldExpire(r *Request) bool {
	if r.deadline == 0 || len(w.direct) == 0 {
		return false
	}
	now := w.clock()
	return now.Sub(w.lastLate) <= longestLag && r.deadline.Sub(r.arrived) < now.Sub(w.direct[0].since)
}

// isLate reports whether a request is past its deadline or, while requests expire in the queue, has
// spent half of its time there. Otherwise an overloaded handler would get only requests about to
// expire.
func (w *Inbox) isLate(r *Request, now swim.Instant) bool {
	left, waited := r.deadline.Sub(now), now.Sub(r.arrived)
	if r.deadline == 0 || left > waited {
		return false
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if left > 0 && (len(w.direct) == 0 || w.clock().Sub(w.lastLate) > longestLag) {
		return false
	}
	w.lastLate = w.clock()
	if r.couldBeServed() {
		w.lostDirect++
	}
	return true
}

// couldBeServed reports whether a faster reader would have taken a late request in time. That is
// not so if this process was paused, or if the request came with no time left, as from a caller
// that was paused. Such a caller states a millisecond, because zero means no deadline.
func (r *Request) couldBeServed() bool {
	env := r.line.env
	return r.deadline.Sub(r.arrived) > time.Millisecond && !env.WasPausedSince(env.TimeOf(r.arrived))
}

// admit reports whether to deliver the request to the application. If not, it rejects the request.
func (r *Request) admit() bool {
	d := r.line.Service
	now := d.env.Clock()
	if r.inbox.isLate(r, now) {
		_ = r.respond(answerBusy, nil) // This fails only after Close.
		return false
	}
	isWanted := !r.hasEnded.Load()
	// A request that has just arrived shows that its caller lives, whatever an outage has suggested.
	hasWaited := now.Sub(r.arrived) > d.client.RoundTrip()
	if isWanted && hasWaited && r.version != d.lines.version.Load() { // The caller was active at that version.
		d.env.DoIfOpen(func() { isWanted = r.from == d.core.Self().ID || loop.IsActive(d.core, r.from) })
	}
	if !isWanted {
		_ = r.respond(answerRefused, []byte("it took the caller for gone"))
	}
	return isWanted
}
