package pace

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// A Budget limits the dials, repeats and bulk data that a node has on their way.
//
// Each transmission is a [Flight], which takes room in a window until it is answered or overdue. The window grows while
// it is the limit and answers are prompt. It is halved when two members answer late, because one late member only shows
// that this member is slow. Work that can be put off altogether asks [Budget.IsCalm] instead.
type Budget struct {
	trips *RoundTrips

	mu         sync.Mutex
	window     window
	flying     []*Flight             // in the order of their numbers
	waiting    [numClasses][]*waiter // the oldest first
	used       [numClasses]load      // by the flights
	usedBySlow [numClasses]load      // by those of them that left for slow members
	last       uint64                // the number of the latest flight
	idle       time.Time             // since when there is no flight
	alarm      *time.Timer           // admits waiters when a flight is overdue; nil until it is needed

	// Flights up to settled say nothing new if they are late. They left before the latest cut, or before a flight that
	// was prompt and so found no queue on our side.
	settled    uint64
	isDoubtful bool // a flight after these was late
	// slow has the members whose latest flight was late, the latest last. Flights to others do not wait for them.
	slow     []swim.Addr
	fullTill time.Time // see IsLinkFull

	busyTill       time.Time
	probesUsedTill time.Time // each port test of a busy node moves it on
}

// A Class is the priority of a flight. A flight waits only for those of its own class and of the classes before it.
type Class uint8

// The classes, the most urgent first.
const (
	// MessageRepeat is for further copies of small messages and requests, whose first copy did not have to wait.
	MessageRepeat Class = iota
	// Message is for large messages and requests, and for other exchanges with a single member.
	Message
	// Bulk is for map writes and broadcasts, which go to all members.
	Bulk
	// BulkRepeat is for further copies of these. Members that have died must not hold up the others.
	BulkRepeat
	numClasses
)

// A Transmission describes what is about to be sent.
type Transmission struct {
	To       swim.ID
	Class    Class
	Bytes    int
	IsStream bool
	// IsRepeat says that an earlier copy was not answered. If this one is late too, that is no news.
	IsRepeat bool
	// IsUrgent puts it ahead of the others that wait in its class.
	IsUrgent bool
}

// load is what some flights take of the budget.
type load struct{ bytes, streams int }

func (l load) plus(o load) load  { return load{l.bytes + o.bytes, l.streams + o.streams} }
func (l load) minus(o load) load { return load{l.bytes - o.bytes, l.streams - o.streams} }

const (
	// A datagram and a stream cost these bytes beside their payload, for headers and for the handshake.
	datagramCost, streamCost = 128, 1 << 10
	// maxStreams is half of the connections that a member accepts.
	maxStreams = 128
	// maxSlow bounds Budget.slow. If more members are late, our own link is the likelier cause.
	maxSlow = 8
)

func (t Transmission) load() load {
	if t.IsStream {
		return load{t.Bytes + streamCost, 1}
	}
	return load{t.Bytes + datagramCost, 0}
}

type waiter struct {
	Transmission
	admitted chan *Flight
}

// NewBudget returns a budget with nothing on its way. roundTrip is as for [NewRoundTrips].
func NewBudget(trips *RoundTrips, roundTrip time.Duration) *Budget {
	return &Budget{trips: trips, window: window{target: max(roundTrip/5, minTarget), size: initialWindow}}
}

// minTarget is a delay that the scheduler alone may cause.
const minTarget = 20 * time.Millisecond

// Acquire waits until a transmission may leave. The caller has to end the flight. The error is the cause of the context.
func (b *Budget) Acquire(ctx context.Context, t Transmission) (*Flight, error) {
	if f, ok := b.TryAcquire(t); ok {
		return f, nil
	}
	w := &waiter{t, make(chan *Flight, 1)}
	b.mu.Lock()
	b.waiting[t.Class] = append(b.waiting[t.Class], w)
	b.admitWaiters(time.Now())
	b.mu.Unlock()
	select {
	case f := <-w.admitted:
		return f, nil
	case <-ctx.Done():
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if i := slices.Index(b.waiting[t.Class], w); i >= 0 {
		b.waiting[t.Class] = slices.Delete(b.waiting[t.Class], i, i+1)
	} else {
		b.land(<-w.admitted)
	}
	b.admitWaiters(time.Now())
	return nil, context.Cause(ctx)
}

// TryAcquire is Acquire for a transmission that is left out if it would have to wait.
func (b *Budget) TryAcquire(t Transmission) (*Flight, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := time.Now()
	if len(b.flying) == 0 && now.Sub(b.idle) > memory {
		b.window.restart()
	}
	if !b.hasRoom(t) {
		b.expire(now)
	}
	if len(b.waiting[t.Class]) > 0 || !b.hasRoom(t) {
		return nil, false
	}
	return b.admit(t, now), true
}

// Window returns how many bytes may be on their way at present. A larger transmission travels alone.
func (b *Budget) Window() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.window.size
}

// HasBacklog reports whether bulk data waits for room.
func (b *Budget) HasBacklog() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.waiting[Bulk]) > 0
}

// total returns the load of all flights.
func (b *Budget) total() (sum load) {
	for _, l := range b.used {
		sum = sum.plus(l)
	}
	return sum
}

func (b *Budget) isSlow(t Transmission) bool { return slices.Contains(b.slow, t.To.Addr()) }

// hasRoom reports whether a transmission fits. One of each class always does, so no class starves.
func (b *Budget) hasRoom(t Transmission) bool {
	sum, ofClass := t.load(), load{}
	for class := range t.Class + 1 {
		if ofClass = b.used[class]; !b.isSlow(t) {
			ofClass = ofClass.minus(b.usedBySlow[class])
		}
		sum = sum.plus(ofClass)
	}
	return ofClass == load{} || sum.bytes <= b.window.size && sum.streams <= maxStreams
}

func (b *Budget) admit(t Transmission, now time.Time) *Flight {
	b.last++
	b.used[t.Class] = b.used[t.Class].plus(t.load())
	f := &Flight{budget: b, what: t, number: b.last, company: b.total().bytes, isToSlow: b.isSlow(t), isFlying: true}
	if f.isToSlow {
		b.usedBySlow[t.Class] = b.usedBySlow[t.Class].plus(t.load())
	}
	if t.IsStream {
		f.overdue = now.Add(b.trips.StreamTime(t.To))
	} else {
		f.depart(now)
	}
	b.flying = append(b.flying, f)
	return f
}

// land gives back the room of a flight, unless that has happened before.
func (b *Budget) land(f *Flight) {
	if f.isFlying {
		i := slices.Index(b.flying, f)
		b.flying = slices.Delete(b.flying, i, i+1)
		b.release(f)
	}
}

func (b *Budget) release(f *Flight) {
	class := f.what.Class
	b.used[class], f.isFlying = b.used[class].minus(f.what.load()), false
	if f.isToSlow {
		b.usedBySlow[class] = b.usedBySlow[class].minus(f.what.load())
	}
	b.idle = time.Now()
}

// expire gives back the room of the flights that are overdue. It returns when the next one will be.
func (b *Budget) expire(now time.Time) (next time.Time) {
	b.flying = slices.DeleteFunc(b.flying, func(f *Flight) bool {
		if now.Before(f.overdue) {
			if next.IsZero() || f.overdue.Before(next) {
				next = f.overdue
			}
			return false
		}
		b.release(f)
		b.noteLate(f, now)
		return true
	})
	return next
}

func (b *Budget) hasWaiters() bool {
	return slices.ContainsFunc(b.waiting[:], func(queue []*waiter) bool { return len(queue) > 0 })
}

// admitWaiters lets those go that have room, and sets the alarm for the others.
func (b *Budget) admitWaiters(now time.Time) {
	if !b.hasWaiters() {
		return
	}
	next := b.expire(now)
	for class := range numClasses {
		for w := b.takeWaiter(class); w != nil; w = b.takeWaiter(class) {
			f := b.admit(w.Transmission, now)
			if next.IsZero() || f.overdue.Before(next) {
				next = f.overdue
			}
			w.admitted <- f
		}
	}
	switch {
	case !b.hasWaiters():
	case b.alarm == nil:
		b.alarm = time.AfterFunc(next.Sub(now), b.wake)
	default:
		b.alarm.Reset(next.Sub(now))
	}
}

// takeWaiter removes the next waiter of a class, or returns nil if there is no room for it. Urgent ones go first, and
// those for slow members last.
func (b *Budget) takeWaiter(class Class) *waiter {
	queue := b.waiting[class]
	i := slices.IndexFunc(queue, func(w *waiter) bool { return w.IsUrgent })
	if i < 0 {
		i = max(slices.IndexFunc(queue, func(w *waiter) bool { return !b.isSlow(w.Transmission) }), 0)
	}
	if len(queue) == 0 || !b.hasRoom(queue[i].Transmission) {
		return nil
	}
	w := queue[i]
	b.waiting[class] = slices.Delete(queue, i, i+1)
	return w
}

func (b *Budget) wake() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.admitWaiters(time.Now())
}

// notePrompt takes a flight that was answered in time, and waited on its way for some delay.
func (b *Budget) notePrompt(f *Flight, delay time.Duration, now time.Time) {
	b.forgetSlow(f.what.To.Addr())
	if f.number > b.settled {
		b.settled, b.isDoubtful = f.number, false
	}
	if b.hasWaiters() || 2*f.company > b.window.size {
		b.window.grow(f.what.load().bytes, delay, now)
	}
}

// noteLate takes a flight whose answer is late or missing.
func (b *Budget) noteLate(f *Flight, now time.Time) {
	if f.what.IsRepeat {
		return
	}
	at := f.what.To.Addr()
	if f.number > b.settled {
		if b.isDoubtful && len(b.slow) > 0 && at != b.slow[len(b.slow)-1] {
			b.window.cut(f.company, now)
			b.settled = b.last
		}
		b.isDoubtful = f.number > b.settled
	}
	b.forgetSlow(at)
	if len(b.slow) == maxSlow {
		b.slow = slices.Delete(b.slow, 0, 1)
	}
	b.slow = append(b.slow, at)
}

func (b *Budget) forgetSlow(at swim.Addr) {
	b.slow = slices.DeleteFunc(b.slow, func(other swim.Addr) bool { return other == at })
}
