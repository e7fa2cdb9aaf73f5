package prom

import (
	"maps"
	"net/netip"
	"testing"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/swim"
)

func memberAt(host byte, state selkie.State) selkie.Member {
	id, err := swim.NewID(netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, host}), 1), 1)
	if err != nil {
		panic(err)
	}
	return selkie.Member{ID: id, State: state}
}

func eventOf(kind selkie.EventKind, state selkie.State) selkie.Event {
	return selkie.Event{Kind: kind, Member: memberAt(1, state)}
}

func snapshotOf(members ...selkie.Member) selkie.Event {
	return selkie.Event{Kind: selkie.EventSnapshot, Members: members}
}

func TestChangesOfStatesAreCounted(t *testing.T) {
	c := newTransitions()
	for _, e := range []selkie.Event{
		snapshotOf(),
		eventOf(selkie.EventUp, selkie.Alive), eventOf(selkie.EventSuspect, selkie.Suspect),
		eventOf(selkie.EventRefuted, selkie.Alive), eventOf(selkie.EventUpdated, selkie.Alive),
		eventOf(selkie.EventSuspect, selkie.Suspect), eventOf(selkie.EventDown, selkie.Down),
		eventOf(selkie.EventUp, selkie.Alive), eventOf(selkie.EventLeft, selkie.Left), eventOf(selkie.EventForgotten, selkie.Left),
	} {
		c.note(e)
	}
	want := map[move]uint64{
		{"none", "alive"}: 1, {"alive", "suspect"}: 2, {"suspect", "alive"}: 1, {"suspect", "down"}: 1,
		{"down", "alive"}: 1, {"alive", "left"}: 1, {"alive", "down"}: 0,
	}
	if moves, suspected := c.counts(); !maps.Equal(moves, want) || suspected != 2 || len(c.states) != 0 {
		t.Errorf("got %v, %d suspicions, states %v", moves, suspected, c.states)
	}
}

func TestDeathAmongLostEventsIsCounted(t *testing.T) {
	c := newTransitions()
	c.note(snapshotOf(memberAt(1, selkie.Alive), memberAt(2, selkie.Alive), memberAt(3, selkie.Left)))
	c.note(snapshotOf(memberAt(1, selkie.Down), memberAt(2, selkie.Alive), memberAt(4, selkie.Alive)))
	want := map[move]uint64{{"alive", "down"}: 1, {"suspect", "down"}: 0, {"none", "alive"}: 1}
	if moves, _ := c.counts(); !maps.Equal(moves, want) || len(c.states) != 3 {
		t.Errorf("got %v, states %v", moves, c.states)
	}
}
