package wire

import (
	"fmt"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestARequestIsCheckedForTheFieldsThatItsOperationUses(t *testing.T) {
	longest := strings.Repeat("a", MaxName)
	found := func(seats ...Seat) Request { return Request{Op: OpFound, Charter: Charter{Seats: seats}} }
	for _, c := range []struct {
		request Request
		want    string
	}{
		{Request{Op: OpAcquire, Lease: longest, Holder: longest, Member: longest, TTL: MaxTTL}, "<nil>"},
		{Request{Op: OpAcquire, Lease: "0-_.:/", Holder: "Zürich 1", TTL: MinTTL}, "<nil>"},
		{Request{Op: OpAcquire, Lease: "a", Holder: "a", TTL: MinTTL - 1}, "the TTL must be"},
		{Request{Op: OpAcquire, Lease: "a", Holder: "a", TTL: MaxTTL + 1}, "the TTL must be"},
		{Request{Op: OpAcquire, Lease: "a", Holder: "a", Member: longest + "a", TTL: MinTTL}, "the name of the member"},
		{Request{Op: OpAcquire, Holder: "a", TTL: MinTTL}, "a lease must have 1 to 128 bytes"},
		{Request{Op: OpRelease, Lease: "a", Holder: "a"}, "<nil>"},
		{Request{Op: OpRelease, Lease: longest + "a", Holder: "a"}, "a lease must have 1 to 128 bytes"},
		{Request{Op: OpRelease, Lease: "-a", Holder: "a"}, "must begin with"},
		{Request{Op: OpRelease, Lease: "aü", Holder: "a"}, "must begin with"},
		{Request{Op: OpRelease, Lease: "a"}, "a holder must have 1 to 128 bytes"},
		{Request{Op: OpRelease, Lease: "a", Holder: longest + "a"}, "a holder must have 1 to 128 bytes"},
		{Request{Op: OpRelease, Lease: "a", Holder: "a\n"}, "printable"},
		{Request{Op: OpRelease, Lease: "a", Holder: "\xff"}, "printable"},
		{Request{Op: OpRenew, Tokens: make([]uint64, MaxLeases)}, "<nil>"},
		{Request{Op: OpRenew, Tokens: make([]uint64, MaxLeases+1)}, "may name 1024 leases"},
		{found(Seat{maxID, longest}), "<nil>"},
		{found(), "1, 3 or 5 voters, not 0"},
		{found(make([]Seat, 7)...), "1, 3 or 5 voters, not 7"},
		{found(Seat{0, "a"}), "out of range"},
		{found(Seat{maxID + 1, "a"}), "out of range"},
		{found(Seat{1, longest + "a"}), "out of range"},
		{found(Seat{1, "a"}, Seat{2, "b"}, Seat{1, "c"}), `"a" and "c" are the same voter`},
		{Request{Op: OpFound, Charter: Charter{Seats: []Seat{{1, "a"}}, Replaces: make([]GroupID, 9)}}, "may replace 8 others"},
		{Request{Op: OpStatus, Lease: "\n"}, "<nil>"},
		{Request{Op: "later"}, `"later" is unknown`},
	} {
		if got := fmt.Sprint(c.request.Check()); !strings.Contains(got, c.want) {
			t.Errorf("%.200s: got %q, want %q", Encode(c.request), got, c.want)
		}
	}
}

func TestShortenDoesNotSplitACharacter(t *testing.T) {
	start := strings.Repeat("a", MaxName-1)
	assert.Equal(t, "the name that fits", Shorten(start+"b"), start+"b")
	assert.Equal(t, "the shortened name", Shorten(start+"ü"), start)
}

func TestTheIdentityOfAGroupDependsOnlyOnItsVotersAndPredecessors(t *testing.T) {
	seats := []Seat{{1, "a"}, {2, "b"}, {3, "c"}}
	group := Charter{Seats: seats, Replaces: []GroupID{8, 9}}.Group()
	assert.Equal(t, "with other names and in another order", Charter{Seats: []Seat{{3, ""}, {1, ""}, {2, ""}}, Replaces: []GroupID{9, 8}}.Group(), group)
	assert.Equal(t, "other voters found the same group", Charter{Seats: seats[:1], Replaces: []GroupID{8, 9}}.Group() == group, false)
	assert.Equal(t, "a successor is the same group", Charter{Seats: seats, Replaces: []GroupID{group}}.Group() == group, false)
}

func TestAListOfVotersDoesNotDependOnTheirOrder(t *testing.T) {
	list := NewList([]string{"a", "b", "c"})
	assert.Equal(t, "the list in another order", NewList([]string{"c", "a", "b"}), list)
	assert.Equal(t, "other names have the same identity", NewList([]string{"a", "bc"}).ID == list.ID, false)
	assert.Equal(t, "the empty list", NewList(nil), List{})
}
