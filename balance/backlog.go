package balance

import "time"

// A target is behind if behindCalls calls are unanswered, and the first of them is behindTime old.
// It then gets one call in each probeInterval, which shows when it has recovered.
const (
	behindCalls   = 5
	behindTime    = 250 * time.Millisecond
	probeInterval = time.Second
)

// longestPause limits the time between the calls to a target that is behind. Open streams and long
// polls look like a hung server until a short call has been tried.
const longestPause = 8 * time.Second

// maxBacklogs limits the targets that are remembered, because one that has gone never answers
// again.
const maxBacklogs = 4096

// A backlog describes the calls to one target that began after its latest-begun answered call. So a
// slow call stops counting once a later one is answered. A call that ends without an answer, as at
// its deadline, goes on counting.
type backlog struct {
	begun      uint64    // This many calls have begun.
	answered   uint64    // This is the number of the latest-begun answered call.
	oldest     time.Time // The call after that one began at this time.
	latest     *ticket
	latestAt   time.Time
	answeredAt time.Time // The latest answer came at this time.
	// hasFailed says that the latest call which ended has failed.
	hasFailed bool
}

// A ticket stands for one call in a backlog.
type ticket struct {
	backlog  *backlog
	number   uint64
	hasEnded bool
	nextAt   time.Time // The next call to the same target began at this time, which is zero until then.
}

// backlogs has the backlog of each target with unanswered calls or a failure. It needs a lock.
type backlogs[Target comparable] map[Target]*backlog

// isBehind reports whether a target is behind, and is not due for its next call.
func (all backlogs[Target]) isBehind(to Target, now time.Time) bool {
	b := all[to]
	if b == nil || b.begun-b.answered < behindCalls {
		return false
	}
	return now.Sub(b.oldest) >= behindTime && now.Sub(b.latestAt) < b.pause()
}

// pause returns how long a target that is behind waits for its next call. While the previous one is
// open, the pause doubles with each call, or a pool of workers would end up waiting for one server.
func (b *backlog) pause() time.Duration {
	if b.latest.hasEnded {
		return probeInterval
	}
	return min(max(probeInterval, b.latestAt.Sub(b.oldest)), longestPause)
}

// keepsUpBetter reports whether a target is not behind, or much less than another. Where all calls
// are slow, all targets are behind, but the healthy ones keep answering.
func (all backlogs[Target]) keepsUpBetter(to, other Target, now time.Time) bool {
	if !all.isBehind(to, now) {
		return true
	}
	b := all[to]
	isAnswering := now.Sub(b.answeredAt) < probeInterval
	return isAnswering && all.isBehind(other, now) && 2*now.Sub(b.oldest) < now.Sub(all[other].oldest)
}

// canTakeFrom reports whether a target may get a call that was drawn for another. One that fails at
// once is never behind, so it must not.
func (all backlogs[Target]) canTakeFrom(to, drawn Target, now time.Time) bool {
	b := all[to]
	return b == nil || (!b.hasFailed && all.keepsUpBetter(to, drawn, now))
}

func (all backlogs[Target]) of(to Target) *backlog {
	b := all[to]
	if b != nil {
		return b
	}
	if len(all) == maxBacklogs {
		clear(all)
	}
	b = new(backlog)
	all[to] = b
	return b
}

func (all backlogs[Target]) begin(to Target, now time.Time) *ticket {
	b := all.of(to)
	if b.begun == b.answered {
		b.oldest = now
	}
	if b.latest != nil {
		b.latest.nextAt = now
	}
	b.begun++
	b.latest = &ticket{backlog: b, number: b.begun}
	b.latestAt = now
	return b.latest
}

func (all backlogs[Target]) end(to Target, call *ticket, isAnswered, hasFailed bool, now time.Time) {
	call.hasEnded = true
	b := all.of(to)
	b.hasFailed = hasFailed
	if isAnswered {
		b.answeredAt = now
	}
	if isAnswered && call.backlog == b && call.number > b.answered {
		b.answered = call.number
		b.oldest = call.nextAt
	}
	if b.begun == b.answered && !b.hasFailed {
		delete(all, to)
	}
}
