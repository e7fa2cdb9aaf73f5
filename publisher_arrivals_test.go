package selkie

import (
	"slices"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/swim"
)

func TestArrivalsWaitForASecondAndStayInOrder(t *testing.T) {
	var a arrivals
	now := swim.Instant(1)
	add := func(kind swim.NotificationKind, member int) {
		a.add(swim.Notification[ID]{Kind: kind, Member: swim.Member[ID]{ID: someID(t, member)}}, true, now)
	}
	want := func(when string, kinds ...swim.NotificationKind) {
		t.Helper()
		if got := a.take(now); !slices.EqualFunc(got, kinds, func(n swim.Notification[ID], k swim.NotificationKind) bool { return n.Kind == k }) {
			t.Errorf("%s: %v, want %v", when, got, kinds)
		}
	}
	add(swim.NotifyUp, 1)
	add(swim.NotifyUp, 2)
	add(swim.NotifyRename, 3)
	add(swim.NotifyUpdated, 1)
	a.add(swim.Notification[ID]{Kind: swim.NotifyActive}, false, now)
	want("without names")
	a.release(someID(t, 1).Addr())
	want("with a name", swim.NotifyUp, swim.NotifyActive)
	add(swim.NotifyDown, 2)
	want("after a short visit", swim.NotifyUp, swim.NotifyDown)
	now = now.Add(longestArrival - 1)
	add(swim.NotifyUp, 4)
	want("in time")
	now++
	want("after a second", swim.NotifyRename)
	now = a.due
	if want("after another one", swim.NotifyUp); a.due != never {
		t.Errorf("nothing is held, and %v is due", a.due)
	}
}

func TestNotificationsPassIfNoMemberIsHeldBack(t *testing.T) {
	var a arrivals
	for _, kind := range []swim.NotificationKind{swim.NotifyUpdated, swim.NotifyActive} {
		assert.Equal(t, "ready before", a.hasReady(), false)
		a.add(swim.Notification[ID]{Kind: kind, Member: alive(ann)}, true, 1)
		assert.Must(t, a.check())
		assert.Equal(t, kind.String(), len(a.take(1)), 1)
	}
}
