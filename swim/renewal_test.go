package swim

import (
	"encoding/binary"
	"net/netip"
	"slices"
	"testing"
)

// An actor has a name beside its address, and a counter that alone decides which is the later one.
type actor struct {
	host, name byte
	counter    uint32
}

func (a actor) Addr() byte                  { return a.host }
func (a actor) Supersedes(older actor) bool { return a.counter > older.counter }
func (a actor) Renew() (actor, bool)        { return actor{a.host, a.name, a.counter + 1}, true }

var actors = Plain(
	func(b []byte, a actor) []byte {
		return binary.BigEndian.AppendUint32(append(b, a.host, a.name), a.counter)
	},
	func(data []byte) (actor, int, error) {
		if len(data) < 6 {
			return actor{}, 0, ErrMalformed
		}
		return actor{data[0], data[1], binary.BigEndian.Uint32(data[2:])}, 6, nil
	},
	6,
)

// hearOf tells a core of an identity, and returns the kinds of its notifications.
func (c loneCore[ID, Addr]) hearOf(id ID) (told []NotificationKind) {
	_ = c.HandleUpdate(Update[ID]{Member: Member[ID]{ID: id}}, c.out)
	for _, n := range c.out.Notifications {
		told = append(told, n.Kind)
	}
	return told
}

// Rule 2.4.
func TestProcessNeverContinuesUnderTheIdentityOfAnother(t *testing.T) {
	ours, rival := actor{1, 'a', 0}, actor{1, 'b', maxStride}
	c := newLoneCore(t, actors, ours)

	told := c.hearOf(rival)

	if !slices.Equal(told, []NotificationKind{NotifyConflict, NotifyDefunct}) {
		t.Fatalf("the owner was told %v", c.out.Notifications)
	}
	equal(t, "the identity in the conflict", c.out.Notifications[0].Old, rival)
	equal(t, "our identity", c.Self().ID, ours)
}

// Rule 2.4.
func TestRenewalsPassARivalWithinTheLimit(t *testing.T) {
	c := newLoneCore(t, actors, actor{1, 'a', 0})
	c.hearOf(actor{1, 'b', maxStride - 1})
	equal(t, "our identity", c.Self().ID, actor{1, 'a', maxStride})
}

// Rule 2.4.
func TestRenewPastPassesARivalAtAnyDistance(t *testing.T) {
	ours, _ := NewID(netip.MustParseAddrPort("10.0.0.1:7946"), 1)
	c := newLoneCore(t, Compact(), ours)

	told := c.hearOf(ID{ours.addr, 1 << 40})

	equal(t, "the owner is told of the renewal alone", slices.Equal(told, []NotificationKind{NotifyRejoin}), true)
	equal(t, "our identity", c.Self().ID, ID{ours.addr, 1<<40 + 1})
}
