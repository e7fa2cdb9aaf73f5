package pace

import (
	"math/bits"
	"time"
)

// A Flight is a transmission that waits for the [Budget] or was admitted. Reporting on a nil Flight
// does nothing.
type Flight struct {
	budget   *Budget
	what     Transmission
	admitted chan struct{} // admitted is closed when the flight may leave. It is nil if the flight did not have to wait.

	// The mutex of the budget guards the rest.
	place
	stage    stage
	number   uint64
	company  int // company is the bytes in flight at admission, including this flight.
	departed time.Time
	allowed  time.Duration // The flight takes room for at most this long, so that a dead member does not block the others.
	hasEnded bool
}

type stage uint8

const (
	waiting stage = iota
	flying
	landed // The flight has ended or is overdue.
)

const (
	// MinRate is the lowest rate of a link that counts as working, in bytes a second.
	MinRate = 16 << 10
	// maxCompany caps the competing traffic that a stream's timeout allows for, as a multiple of
	// the stream's own size.
	maxCompany = 8
	// firstPatience limits how long bulk data occupies the window while there is no sign that our
	// link is slow. The receiver may be the slow side, which only a flight to another member can
	// show.
	firstPatience = 2 * time.Second
	// firstSegments is about how many bytes TCP sends in its first round trip. It doubles them with
	// each further one.
	firstSegments = 14 << 10
)

// Opened notes that the stream of a flight is open, and that its bytes begin to leave.
func (f *Flight) Opened() {
	if f == nil || !f.what.IsStream {
		return
	}
	b := f.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	now := time.Now()
	transfer := time.Duration(min(f.company, maxCompany*f.what.Bytes)) * time.Second / MinRate
	if isCautious := b.window.isCautious(now); !isCautious && f.what.Class >= Bulk {
		transfer = min(transfer, firstPatience)
	} else if !isCautious { // Exchanges with other members wait only until this flight is late.
		transfer = f.slowStart()
	}
	f.allow(b.trips.RetryAfter(f.what.To)+b.trips.target+transfer, now)
	b.admitWaiters(now)
}

// slowStart returns how long TCP takes to get up to speed for the bytes of a flight.
func (f *Flight) slowStart() time.Duration {
	if !f.what.IsStream {
		return 0
	}
	return f.budget.trips.Base(f.what.To) * time.Duration(bits.Len(uint(f.what.Bytes/firstSegments)))
}

func (f *Flight) allow(d time.Duration, now time.Time) {
	f.departed = now
	f.allowed = d
	f.budget.expireBy(now.Add(d))
}

// waitingSince returns when the flight left, or when the queue ahead of it last moved.
func (f *Flight) waitingSince() time.Time {
	return f.budget.window.waitingSince(f.number, f.departed)
}

// Patience returns how much longer to wait for an answer, after a pause has passed without one. It
// is zero unless the answers to earlier flights are still arriving, which shows that this one is in
// a queue, or unless datagrams travel over connections.
func (f *Flight) Patience(pause time.Duration) time.Duration {
	if f == nil {
		return 0
	}
	b := f.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	if f.stage != flying {
		return 0
	}
	since := f.waitingSince()
	if since.Equal(f.departed) {
		pause = 0
	}
	return max(time.Until(since.Add(max(pause, b.grace))), 0)
}

// Progressed notes that a part of the flight was confirmed.
func (f *Flight) Progressed() {
	if f == nil {
		return
	}
	f.budget.mu.Lock()
	defer f.budget.mu.Unlock()
	now := time.Now()
	f.allowed = max(f.allowed, now.Sub(f.departed)+f.budget.trips.RetryAfter(f.what.To))
	f.noteAnswer(now)
}

func (f *Flight) noteAnswer(now time.Time) {
	if !f.what.IsRepeat {
		f.budget.window.noteAnswer(f.number, now)
	}
}

// Answered ends a flight because the member has confirmed its bytes.
func (f *Flight) Answered() {
	f.end(func(b *Budget, now time.Time) {
		base := b.trips.Base(f.what.To)
		delay := now.Sub(f.departed) - base
		f.noteAnswer(now)
		switch {
		case f.what.IsRepeat && !f.what.IsStream:
			return // The answer may belong to an earlier copy.
		case delay > b.trips.target+f.slowStart():
			b.noteLate(f, now)
			if b.window.isCautious(now) { // The bytes do arrive, so the link is full and not broken.
				b.fullTill = now.Add(settleTime + delay)
			}
		default:
			b.notePrompt(f, growthAfter(base, delay, b.trips.target, f.what.IsStream), now)
		}
	})
}

// Unanswered ends a flight whose answer has not come in time.
func (f *Flight) Unanswered() { f.end(func(b *Budget, now time.Time) { b.noteLate(f, now) }) }

// End ends a flight without a conclusion about the link. It does nothing if the flight has ended
// before.
func (f *Flight) End() { f.end(func(*Budget, time.Time) {}) }

func (f *Flight) end(conclude func(*Budget, time.Time)) {
	if f == nil {
		return
	}
	b := f.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	if f.hasEnded {
		return
	}
	now := time.Now()
	f.hasEnded = true
	b.land(f, now)
	conclude(b, now)
	b.admitWaiters(now)
}
