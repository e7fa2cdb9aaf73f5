package sockowner

import (
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie/internal/socktable"
)

// This file limits how often a table is read. Each read earns a rest in proportion to its duration,
// so that a flood of questions does not make a node read all the time. Only one read runs at a time.

const (
	// maxAge is for how long a snapshot counts as recent.
	maxAge = 100 * time.Millisecond
	// restFactor is the ratio of a rest to its read.
	restFactor = 4
	// maxRest limits the rest for one read, during which the machine may have been suspended.
	maxRest = 2 * time.Second
	// maxOwedRest is how much rest may be put off, so that a burst of new members is not delayed.
	maxOwedRest = time.Second
	// maxWait limits the rest for which a connection waits, so that its handshake ends in time.
	maxWait = 50 * time.Millisecond
	// maxMissed is how many addresses are remembered as missed.
	maxMissed = 4096
)

// A snapshot is the result of one read. It is never changed.
type snapshot struct {
	byPort map[uint16][]socktable.Socket
	err    error
	number uint64    // number counts the reads from 1.
	ended  time.Time // The read ended then.
}

// A cache has the latest snapshot of one table. Its methods may be called concurrently.
type cache struct {
	read  func() ([]socktable.Socket, error)
	begun atomic.Uint64 // begun counts the reads that have begun.

	turn     chan struct{} // Whoever has put a value into turn may read, and owns the fields below.
	latest   snapshot
	restEnds time.Time
	// missed has the addresses that have caused a read since a snapshot last grew old.
	missed map[netip.AddrPort]bool
}

func newCache(read func() ([]socktable.Socket, error)) *cache {
	return &cache{read: read, turn: make(chan struct{}, 1), missed: make(map[netip.AddrPort]bool)}
}

// recent returns a snapshot that is older than maxAge only while the cache rests.
func (c *cache) recent() snapshot {
	c.lock()
	defer c.unlock()
	if time.Since(c.latest.ended) >= maxAge && c.dueRest() <= 0 {
		clear(c.missed)
		c.refresh()
	}
	return c.latest
}

// afterMiss returns the snapshot for a second look at an address that a recent snapshot lacks,
// because its socket may be new. It reads only once for an address that stays missing, as that of a
// dead member does, and not at all while the cache rests.
func (c *cache) afterMiss(at netip.AddrPort) snapshot {
	c.lock()
	defer c.unlock()
	if !c.missed[at] && len(c.missed) < maxMissed && c.dueRest() <= 0 {
		c.missed[at] = true
		c.refresh()
	}
	return c.latest
}

// fresh returns a snapshot whose read has begun after the call. It waits briefly if the cache
// rests, and all callers that wait share one read.
func (c *cache) fresh() snapshot {
	tooOld := c.begun.Load()
	c.lock()
	defer c.unlock()
	if c.latest.number <= tooOld {
		time.Sleep(min(c.dueRest(), maxWait))
		c.refresh()
	}
	return c.latest
}

func (c *cache) lock()   { c.turn <- struct{}{} }
func (c *cache) unlock() { <-c.turn }

// dueRest returns how long the next read has to wait, or zero.
func (c *cache) dueRest() time.Duration {
	return max(time.Until(c.restEnds), maxOwedRest) - maxOwedRest
}

func (c *cache) refresh() {
	began := time.Now()
	next := snapshot{number: c.begun.Add(1), byPort: make(map[uint16][]socktable.Socket)}
	var sockets []socktable.Socket
	sockets, next.err = c.read()
	for _, s := range sockets {
		port := s.Local.Port()
		next.byPort[port] = append(next.byPort[port], s)
	}
	next.ended = time.Now()
	c.latest = next

	owed := min(max(c.restEnds.Sub(began), 0), maxOwedRest)
	earned := min(restFactor*next.ended.Sub(began), maxRest)
	c.restEnds = next.ended.Add(owed + earned)
}
