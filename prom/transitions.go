package prom

import (
	"context"
	"maps"
	"net/netip"
	"sync"

	"github.com/selkie-go/selkie"
)

// transitions counts the changes of the states of other members.
type transitions struct {
	mu        sync.Mutex
	states    map[netip.AddrPort]selkie.State // of the listed members; nil before the first snapshot
	moves     map[move]uint64
	suspected uint64
}

// A move is a change of the state of a member. A new member comes from "none".
type move struct{ from, to string }

func newTransitions() *transitions {
	// Prometheus sees no increase in the first sample of a series, so deaths begin with 0.
	return &transitions{moves: map[move]uint64{{"alive", "down"}: 0, {"suspect", "down"}: 0}}
}

// countTransitions counts the changes from now until the node is closed.
func countTransitions(node *selkie.Node) *transitions {
	t, watching := newTransitions(), make(chan struct{})
	begin := sync.OnceFunc(func() { close(watching) })
	go func() {
		defer begin()
		for e := range node.Watch(context.Background()) {
			t.note(e)
			begin()
		}
	}()
	<-watching
	return t
}

func (t *transitions) note(e selkie.Event) {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch m := e.Member; {
	case e.Kind == selkie.EventSnapshot:
		t.catchUp(e.Members)
	case m.Self:
	case e.Kind == selkie.EventForgotten:
		delete(t.states, m.Addr())
	default:
		t.count(m)
		t.states[m.Addr()] = m.State
		if e.Kind == selkie.EventSuspect {
			t.suspected++
		}
	}
}

// catchUp takes the states of a snapshot. Any but the first stands for lost events, so it counts
// what has changed.
func (t *transitions) catchUp(members []selkie.Member) {
	states := make(map[netip.AddrPort]selkie.State, len(members))
	for _, m := range members {
		if m.Self {
			continue
		}
		if t.states != nil {
			t.count(m)
		}
		states[m.Addr()] = m.State
	}
	t.states = states
}

// count counts the move to the state of a member, if that is new.
func (t *transitions) count(m selkie.Member) {
	switch before, known := t.states[m.Addr()]; {
	case !known:
		t.moves[move{"none", m.State.String()}]++
	case before != m.State:
		t.moves[move{before.String(), m.State.String()}]++
	}
}

// counts returns the numbers of moves, and of suspicions.
func (t *transitions) counts() (moves map[move]uint64, suspected uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return maps.Clone(t.moves), t.suspected
}
