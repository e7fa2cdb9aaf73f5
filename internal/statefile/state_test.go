package statefile

import (
	"net/netip"
	"reflect"
	"slices"
	"testing"

	"github.com/selkie-go/selkie/swim"
)

func TestRecordsLeaveOutInvalidIdentitiesAndOurAddress(t *testing.T) {
	at := func(port uint16) id { return id{netip.AddrPortFrom(netip.MustParseAddr("10.0.0.1"), port), 1} }
	self, _ := at(1).parse()
	s := State{Addr: at(1).Addr, Generation: 7, Members: []member{
		{},
		{id: at(1), State: "suspect"},
		{id: at(2), State: "suspect", By: []id{{}, at(3)}},
	}}
	records := s.Records(self.Addr())
	if len(records) != 2 || records[0].ID.Generation() != 7 {
		t.Fatalf("the records are %v", records)
	}
	want := []member{{id: at(2), State: "suspect", By: []id{at(3)}}}
	if got := New(records[0].ID, "", nil, slices.Values(records)).Members; !reflect.DeepEqual(got, want) {
		t.Errorf("they are saved as %v, want %v", got, want)
	}
}

func TestOnlyANodeThatLeftAndMovedHasADeparture(t *testing.T) {
	before, _ := swim.NewID(netip.MustParseAddrPort("10.0.0.1:1"), 7)
	moved, _ := swim.NewID(netip.MustParseAddrPort("10.0.0.2:1"), 8)
	for state, want := range map[swim.State]bool{swim.Alive: false, swim.Down: false, swim.Left: true} {
		own := swim.Update[swim.ID]{Member: swim.Member[swim.ID]{ID: before, State: state}}
		s := New(before, "", nil, slices.Values([]swim.Update[swim.ID]{own}))
		if got, ok := s.Departure(moved.Addr()); ok != want || ok && got.Member != own.Member {
			t.Errorf("%v: got %v, %t", state, got, ok)
		}
		if _, ok := s.Departure(before.Addr()); ok {
			t.Errorf("%v: there is a departure from the same address", state)
		}
	}
}
