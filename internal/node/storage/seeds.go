package storage

import (
	"maps"
	"slices"
	"sync"

	"github.com/selkie-go/selkie/internal/statefile"
	"github.com/selkie-go/selkie/swim"
)

// This file compares the seeds of a process with those under which the maps were saved. A machine
// that is sent to another cluster gets other seeds (rule K1 of replication).

// maxSeeds is how many names of seeds the state keeps.
const maxSeeds = 256

// A trail has the former and the present seeds. Any goroutine may call its methods.
type trail struct {
	// former has the seeds and the other members of the saved state. It is nil if that does not
	// name its seeds, and never changes after load.
	former map[string]bool

	mu      sync.Mutex
	present map[string]bool

	isLinked  bool // One of the present seeds is a former seed or member.
	listsSelf bool // One of the present seeds is this node.
	isInDoubt bool // The store does not know yet whether its entries are of this cluster.
}

// load takes the former seeds and members from a state.
func (t *trail) load(state *statefile.State) {
	if state.Seeds == nil {
		return
	}
	t.former = make(map[string]bool)
	for _, seed := range state.Seeds {
		t.former[seed] = true
	}
	for _, addr := range membersOf(state) {
		t.former[addr] = true
	}
}

// membersOf returns the addresses of the other members in a state.
func membersOf(state *statefile.State) (addresses []string) {
	for _, u := range state.Records(swim.Addr{}) {
		addresses = append(addresses, u.ID.Addr().String())
	}
	return addresses
}

// note adds a seed, and the other members that its name stands for.
func (t *trail) note(name string, others []swim.ID, isSelf bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.listsSelf = t.listsSelf || isSelf
	if isSelf && len(others) == 0 {
		return // The node's own address says nothing about its cluster.
	}
	if t.present == nil {
		t.present = make(map[string]bool)
	}
	if len(t.present) < maxSeeds {
		t.present[name] = true
	}
	isFormer := func(id swim.ID) bool { return t.former[id.Addr().String()] }
	t.isLinked = t.isLinked || t.former[name] || slices.ContainsFunc(others, isFormer)
}

// areAllNew reports whether the node has seeds, of which none is a former seed or member. The mutex
// is held.
func (t *trail) areAllNew() bool { return t.former != nil && len(t.present) > 0 && !t.isLinked }

// beginDoubt reports whether the seeds give the first reason for a doubt. If the copy was shared,
// any seed does, because a former member may have moved to another cluster.
func (t *trail) beginDoubt(wasShared bool) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	hasReason := t.areAllNew() || (wasShared && len(t.present) > 0)
	if t.isInDoubt || !hasReason {
		return false
	}
	t.isInDoubt = true
	return true
}

func (t *trail) setDoubt(isInDoubt bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.isInDoubt = isInDoubt
}

// toSave returns the seeds for the state. During a doubt those are the former ones, so that the
// next process has the same doubt.
func (t *trail) toSave() []string {
	t.mu.Lock()
	defer t.mu.Unlock()
	seeds := t.present
	if t.isInDoubt {
		if t.former == nil {
			return nil
		}
		seeds = t.former
	}
	return append([]string{}, slices.Sorted(maps.Keys(seeds))...)
}

// NoteSeed notes that a seed was looked up, with the other members that its name stands for.
func (s *Dir) NoteSeed(name string, others []swim.ID, isSelf bool) {
	if s != nil {
		s.trail.note(name, others, isSelf)
		s.cfg.Env.DoIfOpen(s.Touch)
	}
}

// HasMoved reports whether the node was sent to members that it never knew: all its seeds are new,
// and do not list it.
func (s *Dir) HasMoved() bool {
	s.trail.mu.Lock()
	defer s.trail.mu.Unlock()
	return s.trail.areAllNew() && !s.trail.listsSelf
}
