package arrival

import (
	"slices"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/swim"
)

func TestArrivalsWaitForThreeSecondsAndStayInOrder(t *testing.T) {
	var a Queue
	now := swim.Instant(1)
	add := func(kind swim.NotificationKind, member int) {
		a.Add(swim.Notification[swim.ID]{Kind: kind, Member: swim.Member[swim.ID]{ID: parttest.ScatteredID(member)}}, true, now)
	}
	want := func(when string, kinds ...swim.NotificationKind) {
		t.Helper()
		if got := a.Take(now); !slices.EqualFunc(got, kinds, func(n swim.Notification[swim.ID], k swim.NotificationKind) bool { return n.Kind == k }) {
			t.Errorf("%s: %v, want %v", when, got, kinds)
		}
	}
	add(swim.NotifyUp, 1)
	add(swim.NotifyUp, 2)
	add(swim.NotifyRename, 3)
	add(swim.NotifyUpdated, 1)
	a.Add(swim.Notification[swim.ID]{Kind: swim.NotifyActive}, false, now)
	want("without names")
	a.Release(parttest.ScatteredID(1).Addr())
	want("with a name", swim.NotifyUp, swim.NotifyActive)
	add(swim.NotifyDown, 2)
	want("after a short visit", swim.NotifyUp, swim.NotifyDown)
	now = now.Add(3*time.Second - 1)
	add(swim.NotifyUp, 4)
	want("in time")
	now++
	want("after three seconds", swim.NotifyRename)
	now = a.Due()
	want("after three more", swim.NotifyUp)
	if a.Due() != loop.Never {
		t.Errorf("nothing is held, and %v is due", a.Due())
	}
}

func TestHurriedArrivalWaitsForOneSecond(t *testing.T) {
	var a Queue
	began := swim.Instant(1)
	for _, id := range []swim.ID{parttest.ScatteredID(1), parttest.ScatteredID(2), parttest.ScatteredID(3)} {
		a.Add(swim.Notification[swim.ID]{Kind: swim.NotifyUp, Member: parttest.Alive(id)}, true, began)
	}
	a.Hurry(parttest.ScatteredID(1).Addr(), began.Add(time.Second/2))
	assert.Must(t, a.Check())
	assert.Equal(t, "the timer", a.Due(), began.Add(time.Second))
	assert.Equal(t, "the members after a second", len(a.Take(a.Due())), 1)

	a.Hurry(parttest.ScatteredID(2).Addr(), began.Add(2*time.Second))
	assert.Equal(t, "a member that is hurried late is held", a.Holds(parttest.ScatteredID(2).Addr()), false)
	assert.Equal(t, "the members after two seconds", len(a.Take(began.Add(2*time.Second))), 1)
	assert.Equal(t, "the timer of the last member", a.Due(), began.Add(3*time.Second))
}

func TestNotificationsPassIfNoMemberIsHeldBack(t *testing.T) {
	var a Queue
	for _, kind := range []swim.NotificationKind{swim.NotifyUpdated, swim.NotifyActive} {
		assert.Equal(t, "ready before", a.HasReady(), false)
		a.Add(swim.Notification[swim.ID]{Kind: kind, Member: parttest.Alive(parttest.Ann)}, true, 1)
		assert.Must(t, a.Check())
		assert.Equal(t, kind.String(), len(a.Take(1)), 1)
	}
}
