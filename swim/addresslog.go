package swim

import (
	"slices"
	"time"
)

// An addressLog remembers for a bounded number of addresses when something was last sent
// there, and how often in vain. The map is only looked up, so its order reaches no output.
// The zero value is empty.
type addressLog[Addr comparable] struct {
	entries map[Addr]logEntry
	ring    []Addr // the oldest is replaced at next
	next    int
}

// maxAddressLog bounds the addresses in a log.
const maxAddressLog = 4096

// A logEntry is what is remembered of one address.
type logEntry struct {
	at         Instant
	since      Instant // The first of the requests without an answer left then.
	identity   uint64  // hash of the identity that was told that it is down, or 0
	count      uint8   // of requests without an answer
	unanswered bool
	isExcused  bool // one request has left early, and no other may until one is answered
	isAlert    bool // The packet told a member of its suspicion, and answered nothing.

	page     uint32 // the last one that was sent there
	from, to int32  // where in the list that page lies
}

// next reports whether a page follows the one that was sent last.
func (e *logEntry) next(page uint32) bool { return page > firstPage && page == e.page+1 }

// has reports whether it is known where a page begins.
func (e *logEntry) has(page uint32) bool { return e.next(page) || page == e.page }

// begin returns where in the list a page begins.
func (e *logEntry) begin(page uint32) int {
	switch {
	case e.next(page):
		return int(e.to)
	case page == e.page:
		return int(e.from)
	default:
		return 0
	}
}

// backoff returns how long the next request waits after the last one, which is not answered. That
// doubles with each request, but does not outgrow the silence of the address, because a driver may
// repeat its announces many times before an answer is possible. Rule 3.11.
func (e *logEntry) backoff(every time.Duration) time.Duration {
	silence := e.at.Sub(e.since)
	return min(every<<min(e.count, 10), silence+2*every)
}

// set adds or replaces the entry of an address.
func (l *addressLog[Addr]) set(at Addr, e logEntry) {
	if l.entries == nil {
		l.entries = make(map[Addr]logEntry)
	}
	if _, known := l.entries[at]; !known {
		if len(l.ring) < maxAddressLog {
			l.ring = append(l.ring, at)
		} else {
			delete(l.entries, l.ring[l.next])
			l.ring[l.next] = at
			l.next = (l.next + 1) % maxAddressLog
		}
	}
	l.entries[at] = e
}

// recent reports whether an entry is younger than that.
func (l *addressLog[Addr]) recent(at Addr, now Instant, within time.Duration) bool {
	e, known := l.entries[at]
	return known && now.Sub(e.at) < within
}

// add notes that something was sent to an address.
func (l *addressLog[Addr]) add(at Addr, now Instant) { l.set(at, logEntry{at: now}) }

// addAlert notes that a member at an address was told of its suspicion.
func (l *addressLog[Addr]) addAlert(at Addr, now Instant) {
	l.set(at, logEntry{at: now, isAlert: true})
}

// wasAlert reports whether the latest entry of an address is that of an alert.
func (l *addressLog[Addr]) wasAlert(at Addr) bool { return l.entries[at].isAlert }

// hasTold reports whether an identity was told lately that it is down, or its address
// something else. An identity that was renewed since has to be told again.
func (l *addressLog[Addr]) hasTold(at Addr, identity uint64, now Instant, within time.Duration) bool {
	e := l.entries[at]
	return l.recent(at, now, within) && (e.identity == identity || e.identity == 0)
}

// request notes that a request was sent, and returns how many before it were not
// answered.
func (l *addressLog[Addr]) request(at Addr, now Instant) uint8 {
	e := l.entries[at]
	if !e.unanswered {
		e.count = 0
		e.since = now
	}
	l.set(at, logEntry{at: now, since: e.since, count: e.count + 1, unanswered: true, isExcused: e.isExcused})
	return e.count
}

// endBackoff lets the next request follow the last one as soon as if it were the first that
// is not answered: somebody else may be at the address now.
func (l *addressLog[Addr]) endBackoff(at Addr) {
	if e := l.entries[at]; e.unanswered {
		e.count = 1
		l.entries[at] = e
	}
}

// answer notes that an address answered, and reports whether a request was open.
func (l *addressLog[Addr]) answer(at Addr) bool {
	e := l.entries[at]
	if !e.unanswered {
		return false
	}
	l.set(at, logEntry{at: e.at})
	return true
}

// expire removes the entries from before an instant, apart from unanswered requests.
func (l *addressLog[Addr]) expire(before Instant) {
	l.expireFunc(before, func(_ Addr, e logEntry) bool { return e.unanswered })
}

// smallAddressLog is the size up to which a log is not worth trimming.
const smallAddressLog = 14

// trim is expire for a log that has grown, and also keeps the places of those that read our list.
func (l *addressLog[Addr]) trim(before Instant) {
	isNeeded := func(_ Addr, e logEntry) bool { return e.unanswered || e.page != randomPage }
	if len(l.ring) > smallAddressLog {
		l.expireFunc(before, isNeeded)
	}
}

// expireFunc removes the entries from before an instant, apart from those that are still needed.
func (l *addressLog[Addr]) expireFunc(before Instant, isNeeded func(Addr, logEntry) bool) {
	isOld := func(at Addr) bool {
		e := l.entries[at]
		return e.at < before && !isNeeded(at, e)
	}
	if !slices.ContainsFunc(l.ring, isOld) {
		return
	}
	var kept addressLog[Addr] // a map does not shrink
	for i := range l.ring {
		if at := l.ring[(l.next+i)%len(l.ring)]; !isOld(at) {
			kept.set(at, l.entries[at])
		}
	}
	*l = kept
}
