package paths

import (
	"maps"
	"sync"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// A Table has the paths of a node. It keeps only those that a driver holds, and those on which a
// call has lately left its usual way. Its methods may be called concurrently, but not with the
// mutex of a path.
type Table struct {
	cfg Config

	mu     sync.Mutex
	shared map[swim.Addr]*Shared
}

// A Config configures a table.
type Config struct {
	Clock     func() swim.Instant
	RoundTrip time.Duration // RoundTrip is copied from the protocol's [swim.Config].
	// HasSecondWay says that the transport has both UDP and streams.
	HasSecondWay bool
}

// memoryTrips is for how many round trips a call keeps to another way without a test of the usual.
const memoryTrips = 120

// A Shared is a path with the mutex that guards it. Its driver may guard its own state with that too.
type Shared struct {
	sync.Mutex
	Path

	drivers int // The mutex of the table guards this.
}

// NewTable returns a table without paths.
func NewTable(cfg Config) *Table {
	return &Table{cfg: cfg, shared: make(map[swim.Addr]*Shared)}
}

// Hold returns the path to a member, which stays in the table until [Table.Release]. The caller
// resets it when another process takes the address.
func (t *Table) Hold(member swim.ID) *Shared {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.obtain(member)
	s.drivers++
	return s
}

// Release ends a [Table.Hold].
func (t *Table) Release(s *Shared) {
	t.mu.Lock()
	defer t.mu.Unlock()
	s.drivers--
}

// obtain returns the path at a member's address, which is another process's only if a driver holds
// it. The mutex is held.
func (t *Table) obtain(member swim.ID) *Shared {
	s := t.shared[member.Addr()]
	if s == nil || (s.drivers == 0 && !s.isTo(member)) {
		s = &Shared{Path: New(member, t.cfg.HasSecondWay, memoryTrips*t.cfg.RoundTrip)}
		t.shared[member.Addr()] = s
	}
	return s
}

func (s *Shared) isTo(member swim.ID) bool {
	s.Lock()
	defer s.Unlock()
	return s.member == member
}

// with runs f for the path to a member, if there is one or mustExist is set.
func (t *Table) with(member swim.ID, mustExist bool, f func(*Path)) {
	t.mu.Lock()
	s := t.shared[member.Addr()]
	if mustExist {
		s = t.obtain(member)
	}
	t.mu.Unlock()
	if s == nil {
		return
	}
	s.Lock()
	defer s.Unlock()
	if s.member.Generation() < member.Generation() && mustExist {
		s.Reset(member) // Its driver has had no call for the new process yet.
	}
	if s.member == member {
		f(&s.Path)
	}
}

// FirstWay returns the way that a call should try first. via is the relay of that detour, or of one
// that the calls have lately left, because a cut may return. Otherwise it is zero.
func (t *Table) FirstWay(to swim.ID, trial Trial) (way Way, via swim.ID) {
	way = trial.UsualWay()
	t.with(to, false, func(p *Path) { way, via = p.firstWay(trial, t.cfg.Clock()) })
	return way, via
}

// NoteAnswer notes the way on which a call was answered, with the relay of a detour. hasMoved says
// that the call has tried another way first.
func (t *Table) NoteAnswer(to swim.ID, trial Trial, way Way, via swim.ID, hasMoved bool) {
	t.with(to, hasMoved, func(p *Path) { p.noteAnswer(trial, way, via, hasMoved, t.cfg.Clock()) })
}

// NoteFailure notes that no way has led to a member, so that the next call begins with the usual.
func (t *Table) NoteFailure(to swim.ID) {
	t.with(to, false, func(p *Path) { p.tested = 0 })
}

// Expire forgets the paths that no driver holds, and that have not been tested lately. It is called
// now and then.
func (t *Table) Expire() {
	now := t.cfg.Clock()
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.shared, func(_ swim.Addr, s *Shared) bool {
		if s.drivers > 0 {
			return false
		}
		s.Lock()
		defer s.Unlock()
		return now.Sub(s.tested) > s.memory
	})
}

// Len returns how many paths the table has.
func (t *Table) Len() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.shared)
}
