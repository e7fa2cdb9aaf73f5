package selkie

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/arrival"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/liveness"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/metadata"
	"github.com/selkie-go/selkie/internal/replica"
	"github.com/selkie-go/selkie/swim"
)

func TestNotificationsChangeTheView(t *testing.T) {
	now, clock := time.Now(), swim.Instant(time.Hour)
	self := memberAt(0)
	self.Self = true
	other := swim.Member[ID]{ID: memberAt(1).ID}
	suspected := other
	suspected.State = swim.Suspect
	left := other
	left.State = swim.Left
	d := viewOf(0).edit()
	d.set(self)
	for _, step := range []struct {
		note swim.Notification[ID]
		want EventKind
		size int
	}{
		{swim.Notification[ID]{Kind: swim.NotifyUp, Member: other}, EventUp, 2},
		{swim.Notification[ID]{Kind: swim.NotifyActive}, EventActive, 2},
		{swim.Notification[ID]{Kind: swim.NotifySuspect, Member: suspected}, EventSuspect, 2},
		{swim.Notification[ID]{Kind: swim.NotifyDown, Member: left}, EventLeft, 2},
	} {
		e := d.apply(step.note, "", now, clock)
		if e.Kind != step.want || d.size != step.size {
			t.Errorf("%v is %v, and the view has %d members", step.note, e.Kind, d.size)
		}
		if isAboutUs := step.want == EventActive; e.Member.Self != isAboutUs {
			t.Errorf("%v is about %v", e.Kind, e.Member)
		}
	}
	if m, _ := d.find(other.ID.Addr()); m.State != Left {
		t.Errorf("the member is %v in the end", m)
	}
}

func TestComparedViewHasTheKnownMembers(t *testing.T) {
	l := parttest.IdleLoop(t, swim.Member[ID]{ID: memberAt(1).ID}, swim.Member[ID]{ID: memberAt(2).ID})
	d := viewOf(0).edit()
	self := memberAt(0)
	self.Self = true
	for _, m := range []Member{self, memberAt(2), memberAt(3)} {
		d.set(m)
	}
	p := &publisher{loop: l, core: l.Core(), members: newMembers(1, d.done()), compared: l.Clock()}
	if due := p.compareDue(); due != p.compared.Add(compareRest) {
		t.Errorf("the sizes agree, and the view is compared at %v", due)
	}
	d.compare(l.Core().Known(), l.IsKnown, new(arrival.Queue).Holds, time.Now())
	var got []ID
	for m := range d.all() {
		got = append(got, m.ID)
	}
	want := []ID{memberAt(0).ID, memberAt(1).ID, memberAt(2).ID}
	slices.SortFunc(want, func(a, b ID) int { return a.Addr().Compare(b.Addr()) })
	if !slices.Equal(got, want) {
		t.Errorf("the view has %v, want %v", got, want)
	}
}

func TestMemberIsPublishedAsSoonAsItsNameIsKnown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, publish := idlePublisher(t)
		log := assert.BookOf(p.loop.Log(), slog.LevelDebug)
		giveName(t, p.metadata, parttest.Ben)
		publish(parttest.Tagged(parttest.Ann))
		log.Want(t)
		assert.Equal(t, "peers while one is held back", len(p.peers()), 1)
		giveName(t, p.metadata, parttest.Ann)
		publish()
		log.Want(t, "INFO msg=up", "INFO msg=active")
		publish(parttest.Tagged(parttest.Ben))
		log.Want(t, "INFO msg=up")
		publish(parttest.Alive(parttest.Eve))
		assert.Equal(t, "peers", len(p.peers()), 3)
	})
}

func TestCauseHasOurFailedProbe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, publish := idlePublisher(t)
		p.failedProbe = func(id ID, incarnation uint64) liveness.FailedProbe {
			if id != parttest.Ann || incarnation != 0 {
				return liveness.FailedProbe{}
			}
			return liveness.FailedProbe{Helpers: 2}
		}
		publish(parttest.Alive(parttest.Ann), swim.Member[ID]{ID: parttest.Ann, State: Suspect})
		m, _ := p.members.view().find(parttest.Ann.Addr())
		assert.Equal(t, "helpers", m.Cause.Probe.Helpers, 2)
	})
}

func TestComparisonDropsWhatTheCoreHasForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, publish := idlePublisher(t)
		assert.Must(t, p.metadata.SetKeys(nil))
		p.metadata.FollowSelf()
		giveName(t, p.metadata, parttest.Ann)
		giveName(t, p.metadata, parttest.Ben)
		publish(parttest.Tagged(parttest.Ann))
		d := p.members.view().edit()
		d.set(Member{ID: parttest.Eve, State: Down})
		p.members.publish(d.done(), nil)
		p.forgotten[parttest.Ben.Addr()] = parttest.Ben
		time.Sleep(compareRest)
		publish()
		for id, want := range map[ID]bool{parttest.Me: true, parttest.Ann: true, parttest.Ben: false} {
			assert.Equal(t, "metadata of "+id.String(), p.metadata.Of(id) != "", want)
		}
		assert.Equal(t, "members", p.members.view().size, 2)
		assert.Equal(t, "forgotten identities", len(p.forgotten), 0)
	})
}

func TestForgetTakesOnlyTheIdentityOfAnotherMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, publish := idlePublisher(t)
		publish(parttest.Alive(parttest.Ann), parttest.Left(parttest.Ann))
		assert.Must(t, p.core.Leave(p.loop.Outbox()))
		publish()
		log := assert.BookOf(p.loop.Log(), slog.LevelInfo)
		for _, id := range []ID{{}, parttest.Me, parttest.WithGeneration(parttest.Ann, 2)} {
			if err := p.forget(id); !strings.Contains(fmt.Sprint(err), "not another member") {
				t.Errorf("%v: %v", id, err)
			}
		}
		assert.Must(t, p.forget(parttest.Ann))
		log.Want(t, "forgotten")
		time.Sleep(compareRest)
		publish()
		assert.Equal(t, "members", p.members.view().size, 1)
		publish(parttest.Alive(parttest.WithGeneration(parttest.Ann, 2)))
		assert.Equal(t, "forgotten identities after its return", len(p.forgotten), 0)
	})
}

func TestEventsAreLoggedByTheirImportance(t *testing.T) {
	var logger *slog.Logger
	log := assert.LogOf(&logger, slog.LevelDebug)
	for kind, want := range map[swim.NotificationKind]string{
		swim.NotifySuspect: "DEBUG msg=suspect", swim.NotifyDefunct: "INFO msg=defunct", swim.NotifyConflict: "WARN", swim.NotifyRejoin: "WARN",
	} {
		logEvent(logger, Event{Kind: kindOf(swim.Notification[ID]{Kind: kind, Member: parttest.Left(parttest.Me)})})
		log.Want(t, want)
	}
	logEvent(logger, Event{Kind: EventDown, Member: Member{Cause: &Cause{}}})
	log.Want(t, "cause=")
}

func TestUnansweredMemberIsAPeerOnlyWithMetadata(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, publish := idlePublisher(t)
		assert.Must(t, p.core.HandleUpdate(swim.Update[ID]{Member: parttest.Alive(parttest.Ann)}, p.loop.Outbox()))
		assert.Must(t, p.core.SendState(parttest.Ann, []byte("item"), p.loop.Outbox()))
		time.Sleep(2 * p.core.Config().Period)
		publish(parttest.Alive(parttest.Ben))
		assert.Equal(t, "peers without it", len(p.peers()), 1)
		giveName(t, p.metadata, parttest.Ann)
		publish()
		assert.Equal(t, "peers with it", len(p.peers()), 2)
	})
}

func TestLogOfAnEventHasTheNameOfTheMember(t *testing.T) {
	var text strings.Builder
	log, m := slog.New(slog.NewTextHandler(&text, nil)), memberAt(1)
	logEvent(log, Event{Kind: EventUp, Member: m})
	m.metadata = metadata.Encode("web-3", nil, nil)
	logEvent(log, Event{Kind: EventLeft, Member: m})
	if got := text.String(); strings.Count(got, "name=") != 1 || !strings.HasSuffix(got, fmt.Sprintf("msg=left member=%v name=web-3\n", m.Addr())) {
		t.Error(got)
	}
}

func TestForgottenMemberTakesNoMemoryAfterItsRecordEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, _ := idleNode(t, Config{Protocol: swim.Config{ForgetAfter: time.Hour}})
		parttest.Learn(t, n.loop, parttest.Alive(parttest.Ann), parttest.Left(parttest.Ann))
		turns(t, n, time.Second)
		assert.Must(t, n.publisher.forget(parttest.Ann))
		turns(t, n, time.Hour+compareRest)
		if len(n.publisher.forgotten) > 0 {
			t.Errorf("still kept: %v", n.publisher.forgotten)
		}
	})
}

// idlePublisher returns a publisher, and a function that publishes some new records.
func idlePublisher(t *testing.T) (*publisher, func(...swim.Member[ID])) {
	l := parttest.IdleLoop(t)
	s := metadata.NewStore(metadata.Config{Loop: l})
	s.FollowSelf()
	p := newPublisher(l, newMembers(10, &view{}), s, func(ID, uint64) liveness.FailedProbe { return liveness.FailedProbe{} })
	p.publish()
	return p, func(members ...swim.Member[ID]) {
		t.Helper()
		parttest.Learn(t, p.loop, members...)
		for _, note := range p.loop.Outbox().Notifications {
			p.add(note)
		}
		p.loop.Outbox().Reset()
		p.publish()
		assert.Must(t, p.check())
	}
}

// giveName passes the metadata of a member to the store.
func giveName(t *testing.T, s *metadata.Store, id ID) {
	var theirs replica.Metadata
	theirs.SetOwn(string(link.AppendID(nil, id)), 1, string(metadata.Encode("name", nil, nil)))
	s.Expect(parttest.Tagged(id))
	_, err := s.Exchange(theirs.Own(), id, 1000)
	assert.Must(t, err)
}

func TestArrivalsWaitForThreeSecondsAndStayInOrder(t *testing.T) {
	var a arrival.Queue
	now := swim.Instant(1)
	add := func(kind swim.NotificationKind, member int) {
		a.Add(swim.Notification[ID]{Kind: kind, Member: swim.Member[ID]{ID: parttest.ScatteredID(member)}}, true, now)
	}
	want := func(when string, kinds ...swim.NotificationKind) {
		t.Helper()
		if got := a.Take(now); !slices.EqualFunc(got, kinds, func(n swim.Notification[ID], k swim.NotificationKind) bool { return n.Kind == k }) {
			t.Errorf("%s: %v, want %v", when, got, kinds)
		}
	}
	add(swim.NotifyUp, 1)
	add(swim.NotifyUp, 2)
	add(swim.NotifyRename, 3)
	add(swim.NotifyUpdated, 1)
	a.Add(swim.Notification[ID]{Kind: swim.NotifyActive}, false, now)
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
	var a arrival.Queue
	began := swim.Instant(1)
	for _, id := range []ID{parttest.ScatteredID(1), parttest.ScatteredID(2), parttest.ScatteredID(3)} {
		a.Add(swim.Notification[ID]{Kind: swim.NotifyUp, Member: parttest.Alive(id)}, true, began)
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
	var a arrival.Queue
	for _, kind := range []swim.NotificationKind{swim.NotifyUpdated, swim.NotifyActive} {
		assert.Equal(t, "ready before", a.HasReady(), false)
		a.Add(swim.Notification[ID]{Kind: kind, Member: parttest.Alive(parttest.Ann)}, true, 1)
		assert.Must(t, a.Check())
		assert.Equal(t, kind.String(), len(a.Take(1)), 1)
	}
}
