package statefile

import (
	"net/netip"
	"reflect"
	"slices"
	"testing"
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
