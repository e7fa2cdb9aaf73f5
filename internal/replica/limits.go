package replica

import (
	"errors"
	"fmt"
	"time"
)

const (
	// MaxName is the most bytes of the name of a map, and of a key.
	MaxName = 255
	// MaxValue is the most bytes of a value.
	MaxValue = 64 << 10
	// MaxMerged is the ceiling of a value that grows when the writes of several members are merged.
	MaxMerged = 1 << 20
	// Ceiling is the most that all entries may take when the writes of several members meet.
	Ceiling = 4 * MaxBytes
	// MaxBytes is the most that all values may take. Deletions may take as much again.
	MaxBytes = 64 << 20
	// Overhead is how many bytes an entry counts as more than its map, key and value have.
	Overhead = 64
	// MaxEntry is the most room that one write can need.
	MaxEntry = Overhead + 2*MaxName + MaxValue
	// MaxRate is how often a member may write in a second, except with InConfirmedBatch.
	MaxRate = 2000
	// MaxBurst is how often it may write at once.
	MaxBurst = 10_000
	// ReservedBurst is how many of those writes a batch leaves to single writes.
	ReservedBurst = 1000
)

// Errors of writes and items. After each of them nothing has changed.
var (
	ErrTooBig    = errors.New("too big")
	ErrFull      = errors.New("no room")
	ErrRate      = errors.New("too many writes in a second")
	ErrMalformed = errors.New("not an item of a map")
	ErrAhead     = errors.New("written too far ahead of our clock")

	errWriteRate = fmt.Errorf("%w: at most %d are allowed, and %d at once", ErrRate, MaxRate, MaxBurst)
)

// Usage is the room that the entries take, in bytes as the limits count them.
type Usage struct {
	Entries   int // keys with a value
	Bytes     int // of those
	Own       int // of those that we wrote last
	Deleted   int // of deletions that have not expired
	Oversized int // how many merged values have more than MaxValue bytes
}

// Usage returns the room in use.
func (s *Store) Usage() Usage {
	a := &s.accounts
	return Usage{a.entries, a.values, a.byWriter[s.Writer].values, a.deletions, a.oversized}
}

// accounts count the room that entries take, in all and for each writer.
type accounts struct {
	room
	entries, oversized int
	byWriter           map[uint64]room
}

// A room is the bytes of some entries.
type room struct{ values, deletions int }

// with returns the room after an entry, which may be nil, has come (1) or gone (-1).
func (r room) with(e *Entry, sign int) room {
	switch {
	case e == nil || e.isExpired():
	case e.Value == nil:
		r.deletions += sign * e.size()
	default:
		r.values += sign * e.size()
	}
	return r
}

func (r room) total() int { return r.values + r.deletions }

// count notes that an entry has come (1) or gone (-1).
func (a *accounts) count(e *Entry, sign int) {
	a.room = a.with(e, sign)
	if e.Value != nil {
		a.entries += sign
	}
	if len(e.Value) > MaxValue {
		a.oversized += sign
	}
	if a.byWriter == nil {
		a.byWriter = make(map[uint64]room)
	}
	writer := e.latest().Writer
	w := a.byWriter[writer].with(e, sign)
	if a.byWriter[writer] = w; w.total() == 0 {
		delete(a.byWriter, writer)
	}
}

func beyond(kind error, what string, size, most int) error {
	return fmt.Errorf("%w: %s %d bytes, at most %d are allowed", kind, what, size, most)
}

func checkSizes(e *Entry) error {
	switch {
	case len(e.Map) > MaxName:
		return beyond(ErrTooBig, "the name has", len(e.Map), MaxName)
	case len(e.Key) > MaxName:
		return beyond(ErrTooBig, "the key has", len(e.Key), MaxName)
	case len(e.Value) > MaxValue:
		return beyond(ErrTooBig, "the value has", len(e.Value), MaxValue)
	}
	return nil
}

// checkWrite returns an error if a write of ours may not replace the entry before it, which may be nil.
// A write that needs no more room is always allowed.
func (a *accounts) checkWrite(e, before *Entry) error {
	all := a.with(e, 1).with(before, -1)
	grows := all.values > a.values
	if !grows && all.total() <= a.total() {
		return nil
	}
	switch {
	case len(e.Value) > MaxValue:
		return beyond(ErrTooBig, "the merged value would have", len(e.Value), MaxValue)
	case grows && all.values > MaxBytes:
		return beyond(ErrFull, "the maps would take", all.values, MaxBytes)
	case all.deletions > MaxBytes && (before == nil || before.isExpired()): // Rule D3.
		return beyond(ErrFull, "the deletions of the last three days would take", all.deletions, MaxBytes)
	}
	return a.checkCeiling(e, before)
}

// checkCeiling returns an error if there is no room even for an entry that its writer has accepted.
func (a *accounts) checkCeiling(e, before *Entry) error {
	switch all := a.with(e, 1).with(before, -1).total(); {
	case len(e.Value) > MaxMerged:
		return beyond(ErrTooBig, "the merged value would have", len(e.Value), MaxMerged)
	case all > max(Ceiling, a.total()):
		return beyond(ErrFull, "the maps and deletions would take", all, Ceiling)
	}
	return nil
}

// A Pace says how the limit on the rate applies to a write.
type Pace uint8

const (
	// Single is a write that may use the whole burst.
	Single Pace = iota
	// InBatch is a write that leaves ReservedBurst to single ones.
	InBatch
	// InConfirmedBatch is like InBatch, but goes beyond the rate instead of being refused. The
	// caller knows that the other members keep up.
	InConfirmedBatch
)

// admitWrite reports whether a write may happen now.
func (r *rate) admitWrite(now time.Time, pace Pace) bool {
	reserved := float64(ReservedBurst)
	if pace == Single {
		reserved = 0
	}
	r.refill(now, MaxRate, MaxBurst)
	if r.left < 1+reserved {
		return pace == InConfirmedBatch
	}
	r.left--
	return true
}

// A rate limits how much may happen in a second.
type rate struct {
	left float64
	at   time.Time
}

// take reports whether an action with this cost may happen now. If it costs more than is left, the next
// one has to wait for longer.
func (r *rate) take(now time.Time, cost, perSecond, most float64) bool {
	r.refill(now, perSecond, most)
	if r.left < 1 {
		return false
	}
	r.left -= cost
	return true
}

func (r *rate) refill(now time.Time, perSecond, most float64) {
	r.left = min(most, r.left+now.Sub(r.at).Abs().Seconds()*perSecond)
	r.at = now
}

// wait returns how long nothing may happen.
func (r *rate) wait(now time.Time, perSecond float64) time.Duration {
	if r.left >= 1 {
		return 0
	}
	return max(0, time.Duration((1-r.left)/perSecond*float64(time.Second))+time.Millisecond-now.Sub(r.at).Abs())
}
