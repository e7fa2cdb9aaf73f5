package delivery

import (
	"container/list"
	"context"
	"maps"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/swim"
)

// A history remembers the outcomes of messages and requests, so that none is delivered twice, and
// an answer that got lost is sent again.
type history struct {
	clock func() swim.Instant
	past  map[messageNumber]*pastMessage
	// byOutcome has the messages in the order of their latest copies.
	byOutcome   [numOutcomes]list.List
	answerBytes int
	owedBytes   int          // This many of answerBytes are still awaited by callers, and must not be dropped.
	forgotten   swim.Instant // messages that came until then may be missing
	downloads   atomic.Int32 // This many streams are carrying answers.
	// settled notifies when an answer is no longer owed or wanted, and when a download ends.
	settled loop.Notifier
	// deleted counts the deletions from past since it was made.
	deleted int
}

// A messageNumber identifies a message, to recognise its repetitions.
type messageNumber struct {
	from   swim.Addr
	number uint64
}

// A pastMessage has one of these outcomes: taken for a message, and for a request that it waits,
// was answered, or that its answer is forgotten.
type pastMessage struct {
	messageNumber
	result  outcome
	answer  []byte
	heard   swim.Instant
	place   *list.Element
	request *Request // The request is nil once it no longer waits for its answer.

	downloads atomic.Int32 // This many streams are carrying the answer.
}

// Limits of the history.
const (
	maxPast        = 1 << 14  // of each outcome
	maxAnswerBytes = 16 << 20 // or the latest answer alone
	answerTime     = time.Minute
	maxOwedBytes   = 64 << 20 // A single answer may be larger.
	// Leave does not wait for a caller that has not polled for its answer within quietTime.
	quietTime = 5 * maxResendAfter
	// A request whose sender has not asked for its answer for so long may be forgotten.
	askTime = 10 * time.Second
	// A message is forgotten when no copy of it has come for so long. That is longer than an
	// encrypted session outlives its sender, so a first copy that was held back on the way is
	// refused when its number is gone.
	pastTime = 24 * time.Hour
	// The first copy of a message may have been quicker than a later one by so much.
	maxDelay = 10 * time.Millisecond
)

func newHistory(clock func() swim.Instant) *history {
	return &history{clock: clock, past: make(map[messageNumber]*pastMessage)}
}

// find returns the outcome of a repeated message.
func (h *history) find(id messageNumber) (result outcome, answer []byte, ok bool) {
	p, ok := h.past[id]
	if !ok {
		return outcomeForgotten, nil, false
	}
	h.set(p, p.result)
	if p.result == outcomeOwed {
		return outcomeAnswered, p.answer, true
	}
	return p.result, p.answer, true
}

// add remembers the outcome of a message, or the answer to a request.
func (h *history) add(id messageNumber, result outcome, answer []byte) {
	p, ok := h.past[id]
	if !ok {
		p = &pastMessage{messageNumber: id}
		h.past[id] = p
	}
	if p.result == outcomeOwed {
		h.owedBytes += len(answer) - len(p.answer)
	}
	h.answerBytes += len(answer) - len(p.answer)
	p.answer = answer
	h.set(p, result)
	h.trim()
}

// forget removes a message from h.past. A Go map grows under repeated inserts and deletes even if
// its length stays the same, so the map is rebuilt periodically.
func (h *history) forget(id messageNumber) {
	delete(h.past, id)
	h.deleted++
	if h.deleted < 4*maxPast {
		return
	}
	fresh := make(map[messageNumber]*pastMessage, len(h.past))
	maps.Copy(fresh, h.past)
	h.past = fresh
	h.deleted = 0
}

// release allows an answer to be evicted when memory is needed.
func (h *history) release(id messageNumber) {
	if p, ok := h.past[id]; ok && p.result == outcomeOwed {
		h.set(p, outcomeAnswered)
		h.trim()
	}
}

// end notes that the caller of a request no longer waits.
func (h *history) end(id messageNumber) {
	if p, ok := h.past[id]; ok && p.result != outcomeTaken {
		if p.request != nil {
			p.request.isAbandoned.Store(true)
		}
		h.add(id, outcomeForgotten, nil)
	}
}

// makeRoom reports whether an answer of size bytes can be kept. If need be, it releases answers
// that nobody asks for any more.
func (h *history) makeRoom(size int) bool {
	owed := &h.byOutcome[outcomeOwed]
	for owed.Len() > 0 && (owed.Len() >= maxPast || h.owedBytes+size > maxOwedBytes) {
		if h.dueOf(outcomeOwed, askTime) > h.clock() {
			return false
		}
		h.releaseOldest()
	}
	return true
}

// releaseOldest releases the answer that was asked for least recently. A download counts as asking.
func (h *history) releaseOldest() {
	if p := h.byOutcome[outcomeOwed].Front().Value.(*pastMessage); p.downloads.Load() > 0 {
		h.set(p, outcomeOwed)
	} else {
		h.release(p.messageNumber)
	}
}

// owes reports whether a caller is still polling for its answer or downloading it.
func (h *history) owes() bool {
	latest := h.byOutcome[outcomeOwed].Back()
	return latest != nil && (h.downloads.Load() > 0 || h.clock().Sub(latest.Value.(*pastMessage).heard) < quietTime)
}

// A wakeUp says when a goroutine that waits for the history should look again.
type wakeUp struct {
	settled <-chan struct{}
	timeout <-chan time.Time // The channel is nil if time alone changes nothing.
}

// wakeUpAt returns a wakeUp that fires when h.settled is next notified, or at the given time if
// that is in the future.
func (h *history) wakeUpAt(at swim.Instant) wakeUp {
	w := wakeUp{settled: h.settled.Next()}
	if now := h.clock(); at > now && at != loop.Never {
		w.timeout = time.After(at.Sub(now))
	}
	return w
}

// wait blocks until the wakeUp fires or ctx ends, and returns context.Cause(ctx).
func (w wakeUp) wait(ctx context.Context) error {
	select {
	case <-w.settled:
	case <-w.timeout:
	case <-ctx.Done():
	}
	return context.Cause(ctx)
}

// quietAt returns when no caller counts as asking any more, unless one asks again or is
// downloading.
func (h *history) quietAt() swim.Instant {
	if latest := h.byOutcome[outcomeOwed].Back(); latest != nil {
		return latest.Value.(*pastMessage).heard.Add(quietTime)
	}
	return loop.Never
}

// trim drops the oldest answers beyond the limit, but none that is owed.
func (h *history) trim() {
	for answers := &h.byOutcome[outcomeAnswered]; h.answerBytes-h.owedBytes > maxAnswerBytes && answers.Len() > 1; {
		h.drop(answers)
	}
}

// set makes a message the latest of its outcome.
func (h *history) set(p *pastMessage, result outcome) {
	if p.place != nil {
		h.byOutcome[p.result].Remove(p.place)
	}
	if p.result == outcomeOwed {
		h.owedBytes -= len(p.answer)
	}
	if (p.result == outcomeOwed && result != outcomeOwed) || (result == outcomeForgotten && p.result == outcomeWaits) {
		h.settled.Notify()
	}
	if result == outcomeOwed {
		h.owedBytes += len(p.answer)
	}
	if result != outcomeWaits {
		p.request = nil
	}
	all := &h.byOutcome[result]
	p.result, p.heard, p.place = result, h.clock(), all.PushBack(p)
	if all.Len() > maxPast {
		h.drop(all)
	}
}

// drop drops the oldest message of an outcome. Of a request it first drops the answer alone.
func (h *history) drop(all *list.List) {
	p := all.Front().Value.(*pastMessage)
	switch p.result {
	case outcomeWaits, outcomeAnswered:
		h.answerBytes -= len(p.answer)
		p.answer = nil
		h.set(p, outcomeForgotten)
	default:
		all.Remove(p.place)
		h.forget(p.messageNumber)
		h.forgotten = max(h.forgotten, p.heard)
	}
}

// isNew reports whether an unknown message is too young to have been forgotten. Its age counts from
// the first copy.
func (h *history) isNew(age time.Duration) bool {
	return age == 0 || h.clock().Sub(h.forgotten) > age+maxDelay
}

// isFull reports whether a request would displace one whose sender still waits.
func (h *history) isFull() bool {
	waiting := &h.byOutcome[outcomeWaits]
	return waiting.Len() >= maxPast && h.clock().Sub(waiting.Front().Value.(*pastMessage).heard) < askTime
}

// due returns when the next answer is dropped.
func (h *history) due() swim.Instant {
	return min(h.dueOf(outcomeAnswered, answerTime), h.dueOf(outcomeOwed, answerTime))
}

func (h *history) dueOf(result outcome, after time.Duration) swim.Instant {
	if oldest := h.byOutcome[result].Front(); oldest != nil {
		return oldest.Value.(*pastMessage).heard.Add(after)
	}
	return loop.Never
}

// expire drops the answers that are due, and the messages older than pastTime, which are too small
// to need a timer.
func (h *history) expire() {
	now := h.clock()
	for h.dueOf(outcomeOwed, answerTime) <= now {
		h.releaseOldest()
	}
	for h.due() <= now {
		h.drop(&h.byOutcome[outcomeAnswered])
	}
	for _, result := range [...]outcome{outcomeTaken, outcomeWaits, outcomeForgotten} {
		for h.dueOf(result, pastTime) <= now {
			h.drop(&h.byOutcome[result])
		}
	}
}

// check compares the lists with the map and the count of bytes.
func (h *history) check() error {
	count, bytes := 0, 0
	for result := range numOutcomes {
		for e := h.byOutcome[result].Front(); e != nil; e = e.Next() {
			p := e.Value.(*pastMessage)
			if p.result != result || p.place != e || h.past[p.messageNumber] != p {
				return loop.Violation("message %v is misplaced in the history", p.messageNumber)
			}
			count, bytes = count+1, bytes+len(p.answer)
		}
	}
	if count != len(h.past) || bytes != h.answerBytes {
		return loop.Violation("the history has %d messages with %d bytes, counted as %d with %d", count, bytes, len(h.past), h.answerBytes)
	}
	return nil
}
