package replica

import (
	"errors"
	"time"
)

const (
	// MaxName is the most bytes of the name of a map, and of a key.
	MaxName = 255
	// MaxValue is the most bytes of a value.
	MaxValue = 64 << 10
	// MaxBytes is the most that all entries may take.
	MaxBytes = 64 << 20
	// Overhead is how many bytes an entry counts as more than its map, key and value have.
	Overhead = 64
	// MaxShare is the most of MaxBytes that one member may write.
	MaxShare = MaxBytes / 4
	// MaxRate is how often a member may write in a second.
	MaxRate = 2000
	// MaxBurst is how often it may write at once.
	MaxBurst = 10_000
)

// Errors of writes and items. After each of them nothing has changed.
var (
	ErrTooBig    = errors.New("map, key or value is too big")
	ErrFull      = errors.New("the maps are full, or our share of them")
	ErrRate      = errors.New("too many writes in a second")
	ErrMalformed = errors.New("not an item of a map")
	ErrAhead     = errors.New("written more than a day ahead of our clock")
)

// accounts count the bytes and the writes of each writer.
type accounts struct {
	bytes    int
	byWriter map[uint64]*account
}

type account struct {
	bytes  int
	writes rate
}

// hasRoom reports whether an entry may replace the one before it, which may be nil.
func (a *accounts) hasRoom(e, before *Entry) bool {
	grows, share := e.size(), e.size()
	if w := a.byWriter[e.Stamp.Writer]; w != nil {
		share += w.bytes
	}
	if before != nil {
		grows -= before.size()
		if before.Stamp.Writer == e.Stamp.Writer {
			share -= before.size()
		}
	}
	return grows <= 0 || a.bytes+grows <= MaxBytes && share <= MaxShare
}

func (a *accounts) add(e *Entry) {
	a.bytes += e.size()
	a.of(e.Stamp.Writer).bytes += e.size()
}

func (a *accounts) remove(e *Entry) {
	a.bytes -= e.size()
	w := a.of(e.Stamp.Writer)
	if w.bytes -= e.size(); w.bytes == 0 {
		delete(a.byWriter, e.Stamp.Writer)
	}
}

func (a *accounts) of(writer uint64) *account {
	w := a.byWriter[writer]
	if w == nil {
		if a.byWriter == nil {
			a.byWriter = make(map[uint64]*account)
		}
		w = &account{}
		a.byWriter[writer] = w
	}
	return w
}

// mayWrite reports whether a writer has not written too often, and counts a write.
func (a *accounts) mayWrite(now time.Time, writer uint64) bool {
	return a.of(writer).writes.take(now, 1, MaxRate, MaxBurst)
}

// A rate limits how much may happen in a second.
type rate struct {
	left float64
	at   time.Time
}

// take reports whether an action with this cost may happen now. If it costs more than is left, the next
// one has to wait for longer.
func (r *rate) take(now time.Time, cost, perSecond, most float64) bool {
	r.left = min(most, r.left+now.Sub(r.at).Abs().Seconds()*perSecond)
	r.at = now
	if r.left < 1 {
		return false
	}
	r.left -= cost
	return true
}

// wait returns how long nothing may happen.
func (r *rate) wait(now time.Time, perSecond float64) time.Duration {
	if r.left >= 1 {
		return 0
	}
	return max(0, time.Duration((1-r.left)/perSecond*float64(time.Second))+time.Millisecond-now.Sub(r.at).Abs())
}
