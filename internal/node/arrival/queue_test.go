package arrival

import (
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/swim"
)

type note = swim.Notification[swim.ID]

const start = loop.ClockStart

// These are the values of the argument incomplete of Queue.Add.
const withoutTags, withTags = true, false

var (
	annUp  = noteOf(swim.NotifyUp, parttest.Ann)
	benUp  = noteOf(swim.NotifyUp, parttest.Ben)
	active = note{Kind: swim.NotifyActive}
)

func noteOf(kind swim.NotificationKind, id swim.ID) note {
	return note{Kind: kind, Member: parttest.Alive(id)}
}

// wantReady checks the invariants of a queue, and takes the notifications that are ready.
func wantReady(t *testing.T, q *Queue, now swim.Instant, want ...note) {
	t.Helper()
	assert.Must(t, q.Check())
	assert.Equal(t, "the notifications", q.Take(now), want)
	assert.Equal(t, "more are ready", q.HasReady(), false)
}

func TestNewIdentityIsHeldUntilItsTagsArrive(t *testing.T) {
	restarted := noteOf(swim.NotifyRename, parttest.WithGeneration(parttest.Ann, 2))
	restarted.Old = parttest.Ann
	for _, n := range []note{annUp, restarted} {
		var q Queue
		q.Add(n, withoutTags, start)
		wantReady(t, &q, start)
		assert.Equal(t, "the members that are held", q.Held(), []swim.Member[swim.ID]{n.Member})

		q.Release(parttest.Ann.Addr())
		assert.Equal(t, "a notification is ready", q.HasReady(), true)
		assert.Equal(t, "the timer", q.Due(), loop.Never)
		wantReady(t, &q, start, n)
	}
}

func TestOtherMembersDoNotWaitForOneThatIsHeld(t *testing.T) {
	var q Queue
	updated := noteOf(swim.NotifyUpdated, parttest.Ben)
	q.Add(annUp, withoutTags, start)
	q.Add(benUp, withTags, start)
	q.Add(updated, withoutTags, start)
	wantReady(t, &q, start, benUp, updated)
}

func TestUpdateOfAHeldMemberIsDropped(t *testing.T) {
	var q Queue
	q.Add(annUp, withoutTags, start)
	q.Add(noteOf(swim.NotifyUpdated, parttest.Ann), withoutTags, start)
	wantReady(t, &q, start)
	wantReady(t, &q, start.Add(longestArrival), annUp)
}

func TestNotificationsAboutAMemberStayInOrder(t *testing.T) {
	var q Queue
	down := noteOf(swim.NotifyDown, parttest.Ann)
	q.Add(annUp, withoutTags, start)
	q.Add(down, withoutTags, start)
	wantReady(t, &q, start, annUp, down)
}

func TestNodeBecomesActiveAfterItsFirstMemberIsReleased(t *testing.T) {
	var q Queue
	q.Add(annUp, withoutTags, start)
	q.Add(benUp, withoutTags, start)
	q.Add(active, withTags, start)
	wantReady(t, &q, start)
	q.Release(parttest.Ben.Addr())
	q.Release(parttest.Ann.Addr())
	wantReady(t, &q, start, benUp, active, annUp)
}

func TestNodeBecomesActiveAtOnceIfNoMemberIsHeld(t *testing.T) {
	var q Queue
	q.Add(annUp, withTags, start)
	q.Add(active, withTags, start)
	wantReady(t, &q, start, annUp, active)
}

func TestEachMemberIsReleasedWithoutTagsWhenItsTimeIsUp(t *testing.T) {
	var q Queue
	q.Add(annUp, withoutTags, start)
	q.Add(benUp, withoutTags, start.Add(time.Second))
	due := start.Add(longestArrival)
	for _, n := range []note{annUp, benUp} {
		assert.Equal(t, "the timer", q.Due(), due)
		wantReady(t, &q, due.Add(-time.Millisecond))
		wantReady(t, &q, due, n)
		due = due.Add(time.Second)
	}
	assert.Equal(t, "the last timer", q.Due(), loop.Never)
}

func TestHurryShortensTheWait(t *testing.T) {
	var q Queue
	due := start.Add(hurriedArrival)
	q.Add(annUp, withoutTags, start)
	q.Add(benUp, withoutTags, start)
	q.Hurry(parttest.Eve.Addr(), start)
	q.Hurry(parttest.Ann.Addr(), start)
	assert.Equal(t, "the timer", q.Due(), due)
	wantReady(t, &q, start)
	wantReady(t, &q, due, annUp)

	q.Hurry(parttest.Ben.Addr(), due)
	assert.Equal(t, "a member that has waited long enough is held", q.Holds(parttest.Ben.Addr()), false)
	wantReady(t, &q, due, benUp)
}
