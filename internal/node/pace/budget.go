package pace

import (
	"cmp"
	"context"
	"maps"
	"sync"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// A Budget limits the messages, dials, repeats and bulk data that a node has on their way.
//
// Each transmission is a [Flight], which takes room in two windows until it is answered or overdue: first in that of its
// member, and then in that of the node. A window grows while it is the limit and answers are prompt, and is halved when
// they are late. That of the node needs two late members, because one only shows that this member is slow. Work that
// can be put off altogether asks [Budget.IsCalm] instead.
type Budget struct {
	trips  *RoundTrips
	target time.Duration // the delay that is acceptable
	// grace is the least time for the answer to a datagram. It is zero unless datagrams travel over connections.
	grace time.Duration

	mu         sync.Mutex
	window     window
	lanes      map[swim.Addr]*lane
	waiting    [numClasses]waitingRoom // those that have passed their lanes
	waiters    int                     // there and in the lanes
	flying     queue
	used       [numClasses]load // by the flights
	usedBySlow [numClasses]load // by those of them that left for slow members
	last       uint64           // the number of the latest flight
	idle       time.Time        // since when there is no flight
	expiry     time.Time        // no flight is overdue before then
	alarm      *time.Timer      // admits waiters at that time; nil until it is needed
	doubt      *lane            // of a late flight that is not settled; nil if there is none
	fullTill   time.Time        // see IsLinkFull

	busyTill       time.Time
	probesUsedTill time.Time // each port test of a busy node moves it on
}

// A waitingRoom has the flights of one class that wait for the node's window.
type waitingRoom struct{ urgent, usual, slowUrgent, slow queue }

func (w *waitingRoom) add(f *Flight) {
	switch {
	case f.lane.isSlow && f.what.IsUrgent:
		w.slowUrgent.add(f)
	case f.lane.isSlow:
		w.slow.add(f)
	case f.what.IsUrgent:
		w.urgent.add(f)
	default:
		w.usual.add(f)
	}
}

// next returns the flight whose turn it is, of those to slow members or of the others. It is nil if there is none.
func (w *waitingRoom) next(isToSlow bool) *Flight {
	if isToSlow {
		return cmp.Or(w.slowUrgent.first, w.slow.first)
	}
	for w.usual.first != nil && w.usual.first.lane.isSlow {
		w.add(w.usual.first)
	}
	return cmp.Or(w.urgent.first, w.usual.first)
}

// NewBudget returns a budget with nothing on its way. roundTrip is as for [NewRoundTrips].
func NewBudget(trips *RoundTrips, roundTrip time.Duration) *Budget {
	return &Budget{trips: trips, target: max(roundTrip/5, minTarget), window: window{size: initialWindow}}
}

// OverConnections says that datagrams travel over connections, before the first flight. They are then hardly ever lost,
// and a repeat would only wait behind the first copy.
func (b *Budget) OverConnections() { b.grace = 5 * b.target }

// minTarget is a delay that the scheduler alone may cause.
const minTarget = 20 * time.Millisecond

// Enqueue returns a flight that may leave once it is [Flight.Admitted]. The caller has to end it in any case.
func (b *Budget) Enqueue(t Transmission) *Flight {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := time.Now()
	if b.flying.first == nil && now.Sub(b.idle) > memory {
		b.window.restart()
	}
	f := &Flight{budget: b, what: t, lane: b.laneTo(t.To, now)}
	b.waiters++
	f.lane.waiting[t.Class].add(f)
	b.advance(f.lane)
	if b.admitWaiters(now); f.stage != flying {
		f.admitted = make(chan struct{})
	}
	return f
}

// Acquire waits until a transmission may leave. The caller has to end the flight. The error is the cause of the context.
func (b *Budget) Acquire(ctx context.Context, t Transmission) (*Flight, error) {
	f := b.Enqueue(t)
	if !f.HasToWait() {
		return f, nil
	}
	select {
	case <-f.Admitted():
		return f, nil
	case <-ctx.Done():
		f.End()
		return nil, context.Cause(ctx)
	}
}

// Window returns how many bytes may be on their way at present. A larger transmission travels alone.
func (b *Budget) Window() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.window.size
}

// WindowTo is like Window, but for the transmissions to one member.
func (b *Budget) WindowTo(member swim.ID) int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return min(b.window.size, b.laneTo(member, time.Now()).window.size)
}

// AnswersDatagrams reports whether a member has answered some datagram within the last second.
func (b *Budget) AnswersDatagrams(member swim.ID) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	l := b.lanes[member.Addr()]
	return l != nil && time.Since(l.heard) < time.Second
}

// HasBacklog reports whether bulk data waits for room in the node's window.
func (b *Budget) HasBacklog() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.waiting[Bulk] != waitingRoom{}
}

// Prune frees the memory for members to which nothing has been sent lately. It is called now and then.
func (b *Budget) Prune() {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := time.Now()
	if maps.DeleteFunc(b.lanes, func(_ swim.Addr, l *lane) bool { return l.isOutdated(now) }); len(b.lanes) == 0 {
		b.lanes = nil // a Go map never shrinks
	}
}

func (b *Budget) laneTo(member swim.ID, now time.Time) *lane {
	l := b.lanes[member.Addr()]
	if l == nil || l.isOutdated(now) {
		if b.lanes == nil {
			b.lanes = make(map[swim.Addr]*lane)
		}
		l = &lane{window: window{size: minWindow}, lastUse: now}
		b.lanes[member.Addr()] = l
	}
	return l
}

// total returns the load of all flights.
func (b *Budget) total() (sum load) {
	for _, l := range b.used {
		sum = sum.plus(l)
	}
	return sum
}

// advance passes the flights that have room in a lane on to the node's window.
func (b *Budget) advance(l *lane) {
	for class := range numClasses {
		for q := &l.waiting[class]; q.first != nil && l.hasRoom(q.first.what); {
			f := q.first
			l.used[class] += f.what.bothWays()
			f.stage, f.laneCompany = waitingForNode, l.usedUpTo(numClasses-1)
			b.waiting[class].add(f)
		}
	}
}

// hasRoom reports whether a flight fits into the node's window. Flights to slow members do not hold up the others. In
// each class there is always room for one of either kind, so nothing starves.
func (b *Budget) hasRoom(f *Flight, isToSlow bool, now time.Time) bool {
	size := b.window.size
	if f.what.IsStream && !b.window.isCautious(now) {
		size = max(size, streamWindow)
	}
	sum, alike := f.what.load(), load{}
	for class := range f.what.Class + 1 {
		alike = b.used[class].minus(b.usedBySlow[class])
		if sum = sum.plus(alike); isToSlow {
			alike = b.usedBySlow[class]
			sum = sum.plus(alike)
		}
	}
	isAlone := alike == load{} && (!isToSlow || !f.what.IsStream || f.what.IsUrgent || b.used[f.what.Class] == load{})
	return isAlone || sum.bytes <= size && sum.streams <= maxStreams
}

// admitWaiters lets those go that have room, and sets the alarm for the others.
func (b *Budget) admitWaiters(now time.Time) {
	if b.waiters == 0 {
		return
	}
	b.expire(now)
	for class := range numClasses {
		w := &b.waiting[class]
		for _, isToSlow := range [...]bool{false, true} {
			for f := w.next(isToSlow); f != nil && b.hasRoom(f, isToSlow, now); f = w.next(isToSlow) {
				b.admit(f, isToSlow, now)
			}
		}
	}
	switch {
	case b.waiters == 0:
	case b.alarm == nil:
		b.alarm = time.AfterFunc(b.expiry.Sub(now), b.wake)
	default:
		b.alarm.Reset(b.expiry.Sub(now))
	}
}

func (b *Budget) wake() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.admitWaiters(time.Now())
}

func (b *Budget) admit(f *Flight, isToSlow bool, now time.Time) {
	t := f.what
	b.last, b.waiters = b.last+1, b.waiters-1
	if b.used[t.Class] = b.used[t.Class].plus(t.load()); isToSlow {
		b.usedBySlow[t.Class] = b.usedBySlow[t.Class].plus(t.load())
	}
	f.stage, f.number, f.company, f.isToSlow = flying, b.last, b.total().bytes, isToSlow
	b.flying.add(f)
	if t.IsStream {
		f.allow(b.trips.StreamTime(t.To), now)
	} else {
		f.allow(max(b.trips.RetryAfter(t.To), b.grace)+b.target, now)
	}
	if f.admitted != nil {
		close(f.admitted)
	}
}

// land gives back the room of a flight, unless that has happened before.
func (b *Budget) land(f *Flight, now time.Time) {
	class := f.what.Class
	switch f.leaveQueue(); f.stage {
	case waitingForLane:
		b.waiters--
	case waitingForNode:
		b.waiters--
		f.lane.used[class] -= f.what.bothWays()
	case flying:
		f.lane.used[class] -= f.what.bothWays()
		if b.used[class] = b.used[class].minus(f.what.load()); f.isToSlow {
			b.usedBySlow[class] = b.usedBySlow[class].minus(f.what.load())
		}
	}
	f.stage, f.lane.lastUse, b.idle = landed, now, now
}

// expire gives back the room of the flights that are overdue.
func (b *Budget) expire(now time.Time) {
	if now.Before(b.expiry) {
		return
	}
	b.expiry = now.Add(memory)
	for next := b.flying.first; next != nil; {
		f := next
		next = f.next
		if overdue := f.waitingSince().Add(f.allowed); now.Before(overdue) {
			b.expireBy(overdue)
			continue
		}
		b.land(f, now)
		b.noteLate(f, now)
		b.advance(f.lane)
	}
}

func (b *Budget) expireBy(overdue time.Time) {
	if overdue.Before(b.expiry) {
		b.expiry = overdue
	}
}

// notePrompt takes a flight that was answered in time.
func (b *Budget) notePrompt(f *Flight, g growth, now time.Time) {
	l := f.lane
	l.isSlow, l.window.settled = false, max(l.window.settled, f.number)
	if f.number > b.window.settled {
		b.window.settled, b.doubt = f.number, nil
	}
	if b.waiting != [numClasses]waitingRoom{} || 2*f.company > b.window.size {
		b.window.grow(f.what.load().bytes, g, now)
	}
	if l.waiting != [numClasses]queue{} || 2*f.laneCompany > l.window.size {
		l.window.grow(f.what.bothWays(), g, now)
	}
}

// cutLane halves the window of a flight's member. It may shrink to a single flight, because many members may be waiting
// for answers through the same narrow link.
func (b *Budget) cutLane(f *Flight, now time.Time) {
	if f.number > f.lane.window.settled && !f.what.IsStream {
		f.lane.window.cut(f.laneCompany, datagramCost, b.last, now)
	}
}

// noteLate takes a flight whose answer is late or missing.
func (b *Budget) noteLate(f *Flight, now time.Time) {
	if f.what.IsRepeat {
		return
	}
	f.lane.isSlow = true
	switch {
	case f.number <= b.window.settled:
	case b.doubt == nil:
		b.doubt = f.lane
	case b.doubt != f.lane:
		b.window.cut(f.company, leastWindow(b.trips.base(f.what.To)), b.last, now)
		b.doubt = nil
	}
}
