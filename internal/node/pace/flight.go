package pace

import (
	"math/bits"
	"time"
)

// A Flight is a transmission that the [Budget] has admitted. All methods do nothing on a nil flight.
type Flight struct {
	budget   *Budget
	what     Transmission
	number   uint64
	company  int  // the bytes that were on their way when it was admitted, with its own
	isToSlow bool // its member was a slow one then

	// The mutex of the budget guards the rest.
	departed time.Time // zero while its stream opens
	overdue  time.Time // when it stops taking room, so that a dead member does not block the others
	isFlying bool      // it takes room
	hasEnded bool
}

const (
	// MinRate is the lowest rate of a link that counts as working, in bytes a second.
	MinRate = 16 << 10
	// maxCompany bounds for how many other flights of its size a stream allows before it is overdue.
	maxCompany = 8
	// firstPatience bounds how long a stream takes room while nothing shows that our link is narrow. Its member may
	// be the slow one, which only a flight to another member can tell.
	firstPatience = 2 * time.Second
	// firstSegments is about how many bytes TCP sends in its first round trip. It doubles them with each further one.
	firstSegments = 14 << 10
)

// Opened notes that the stream of a flight is open, and that its bytes begin to leave.
func (f *Flight) Opened() {
	if f == nil {
		return
	}
	f.budget.mu.Lock()
	defer f.budget.mu.Unlock()
	f.depart(time.Now())
}

func (f *Flight) depart(now time.Time) {
	f.departed, f.overdue = now, now.Add(f.budget.trips.RetryAfter(f.what.To)+f.budget.window.target)
	if f.what.IsStream {
		transfer := time.Duration(min(f.company, maxCompany*f.what.Bytes)) * time.Second / MinRate
		if !f.budget.window.isCautious(now) {
			transfer = min(transfer, firstPatience)
		}
		f.overdue = f.overdue.Add(transfer)
	}
}

// Answered ends a flight because the member has confirmed its bytes.
func (f *Flight) Answered() {
	f.end(func(b *Budget, now time.Time) {
		base := b.trips.base(f.what.To)
		delay := now.Sub(f.departed) - base
		var slowStart time.Duration
		if f.what.IsStream {
			slowStart = base * time.Duration(bits.Len(uint(f.what.Bytes/firstSegments)))
		}
		switch {
		case f.what.IsRepeat && !f.what.IsStream: // the answer may be that to an earlier copy
		case delay > b.window.target+slowStart:
			b.noteLate(f, now)
			if b.window.isCautious(now) { // the bytes do arrive, so the link is full and not broken
				b.fullTill = now.Add(settleTime + delay)
			}
		default:
			b.notePrompt(f, delay, now)
		}
	})
}

// Unanswered ends a flight whose answer has not come in time.
func (f *Flight) Unanswered() { f.end(func(b *Budget, now time.Time) { b.noteLate(f, now) }) }

// End ends a flight without a conclusion about the link. It does nothing if the flight has ended before.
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
	b.land(f)
	conclude(b, now)
	b.admitWaiters(now)
}
