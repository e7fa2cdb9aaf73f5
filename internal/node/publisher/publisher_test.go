package publisher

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
	"github.com/selkie-go/selkie/internal/dev/viewtest"
	"github.com/selkie-go/selkie/internal/node/arrival"
	"github.com/selkie-go/selkie/internal/node/liveness"
	"github.com/selkie-go/selkie/internal/node/metadata"
	"github.com/selkie-go/selkie/internal/node/view"
	"github.com/selkie-go/selkie/swim"
)

func TestNotificationsChangeTheView(t *testing.T) {
	now, clock := time.Now(), swim.Instant(time.Hour)
	self := viewtest.MemberAt(0)
	self.Self = true
	other := swim.Member[swim.ID]{ID: viewtest.MemberAt(1).ID}
	suspected := other
	suspected.State = swim.Suspect
	left := other
	left.State = swim.Left
	d := draft{viewtest.OfSize(0).Edit()}
	d.Set(self)
	for _, step := range []struct {
		note swim.Notification[swim.ID]
		want view.EventKind
		size int
	}{
		{swim.Notification[swim.ID]{Kind: swim.NotifyUp, Member: other}, view.EventUp, 2},
		{swim.Notification[swim.ID]{Kind: swim.NotifyActive}, view.EventActive, 2},
		{swim.Notification[swim.ID]{Kind: swim.NotifySuspect, Member: suspected}, view.EventSuspect, 2},
		{swim.Notification[swim.ID]{Kind: swim.NotifyDown, Member: left}, view.EventLeft, 2},
	} {
		e := d.apply(step.note, "", now, clock)
		if e.Kind != step.want || d.Len() != step.size {
			t.Errorf("%v is %v, and the view has %d members", step.note, e.Kind, d.Len())
		}
		if isAboutUs := step.want == view.EventActive; e.Member.Self != isAboutUs {
			t.Errorf("%v is about %v", e.Kind, e.Member)
		}
	}
	if m, _ := d.Find(other.ID.Addr()); m.State != swim.Left {
		t.Errorf("the member is %v in the end", m)
	}
}

func TestComparedViewHasTheKnownMembers(t *testing.T) {
	l := parttest.IdleLoop(t, swim.Member[swim.ID]{ID: viewtest.MemberAt(1).ID}, swim.Member[swim.ID]{ID: viewtest.MemberAt(2).ID})
	d := draft{viewtest.OfSize(0).Edit()}
	self := viewtest.MemberAt(0)
	self.Self = true
	for _, m := range []view.Member{self, viewtest.MemberAt(2), viewtest.MemberAt(3)} {
		d.Set(m)
	}
	p := &Publisher{loop: l, core: l.Core(), members: view.NewFeed(1, d.Done(), func() {}), compared: l.Clock()}
	if due := p.compareDue(); due != p.compared.Add(compareRest) {
		t.Errorf("the sizes agree, and the view is compared at %v", due)
	}
	d.compare(l.Core().Known(), l.IsKnown, new(arrival.Queue).Holds, time.Now())
	var got []swim.ID
	for m := range d.All() {
		got = append(got, m.ID)
	}
	want := []swim.ID{viewtest.MemberAt(0).ID, viewtest.MemberAt(1).ID, viewtest.MemberAt(2).ID}
	slices.SortFunc(want, func(a, b swim.ID) int { return a.Addr().Compare(b.Addr()) })
	if !slices.Equal(got, want) {
		t.Errorf("the view has %v, want %v", got, want)
	}
}

func TestMemberIsPublishedAsSoonAsItsNameIsKnown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, publish := idlePublisher(t)
		log := assert.BookOf(p.loop.Log(), slog.LevelDebug)
		viewtest.GiveName(t, p.metadata, parttest.Ben)
		publish(parttest.Tagged(parttest.Ann))
		log.Want(t)
		assert.Equal(t, "peers while one is held back", len(p.Peers()), 1)
		viewtest.GiveName(t, p.metadata, parttest.Ann)
		publish()
		log.Want(t, "INFO msg=up", "INFO msg=active")
		publish(parttest.Tagged(parttest.Ben))
		log.Want(t, "INFO msg=up")
		publish(parttest.Alive(parttest.Eve))
		assert.Equal(t, "peers", len(p.Peers()), 3)
	})
}

func TestCauseHasOurFailedProbe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, publish := idlePublisher(t)
		p.failedProbe = func(id swim.ID, incarnation uint64) liveness.FailedProbe {
			if id != parttest.Ann || incarnation != 0 {
				return liveness.FailedProbe{}
			}
			return liveness.FailedProbe{Helpers: 2}
		}
		publish(parttest.Alive(parttest.Ann), swim.Member[swim.ID]{ID: parttest.Ann, State: swim.Suspect})
		m, _ := p.members.View().Find(parttest.Ann.Addr())
		assert.Equal(t, "helpers", m.Cause.Probe.Helpers, 2)
	})
}

func TestComparisonDropsWhatTheCoreHasForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, publish := idlePublisher(t)
		assert.Must(t, p.metadata.SetKeys(nil))
		p.metadata.FollowSelf()
		viewtest.GiveName(t, p.metadata, parttest.Ann)
		viewtest.GiveName(t, p.metadata, parttest.Ben)
		publish(parttest.Tagged(parttest.Ann))
		d := p.members.View().Edit()
		d.Set(view.Member{ID: parttest.Eve, State: swim.Down})
		p.members.Publish(d.Done(), nil)
		p.forgotten[parttest.Ben.Addr()] = parttest.Ben
		time.Sleep(compareRest)
		publish()
		for id, want := range map[swim.ID]bool{parttest.Me: true, parttest.Ann: true, parttest.Ben: false} {
			assert.Equal(t, "metadata of "+id.String(), p.metadata.Of(id) != "", want)
		}
		assert.Equal(t, "members", p.members.View().Len(), 2)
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
		for _, id := range []swim.ID{{}, parttest.Me, parttest.WithGeneration(parttest.Ann, 2)} {
			if err := p.Forget(id); !strings.Contains(fmt.Sprint(err), "not another member") {
				t.Errorf("%v: %v", id, err)
			}
		}
		assert.Must(t, p.Forget(parttest.Ann))
		log.Want(t, "forgotten")
		time.Sleep(compareRest)
		publish()
		assert.Equal(t, "members", p.members.View().Len(), 1)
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
		logEvent(logger, view.Event{Kind: kindOf(swim.Notification[swim.ID]{Kind: kind, Member: parttest.Left(parttest.Me)})})
		log.Want(t, want)
	}
	logEvent(logger, view.Event{Kind: view.EventDown, Member: view.Member{Cause: &view.Cause{}}})
	log.Want(t, "cause=")
}

func TestUnansweredMemberIsAPeerOnlyWithMetadata(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, publish := idlePublisher(t)
		assert.Must(t, p.core.HandleUpdate(swim.Update[swim.ID]{Member: parttest.Alive(parttest.Ann)}, p.loop.Outbox()))
		assert.Must(t, p.core.SendState(parttest.Ann, []byte("item"), p.loop.Outbox()))
		time.Sleep(2 * p.core.Config().Period)
		publish(parttest.Alive(parttest.Ben))
		assert.Equal(t, "peers without it", len(p.Peers()), 1)
		viewtest.GiveName(t, p.metadata, parttest.Ann)
		publish()
		assert.Equal(t, "peers with it", len(p.Peers()), 2)
	})
}

func TestLogOfAnEventHasTheNameOfTheMember(t *testing.T) {
	var text strings.Builder
	log, m := slog.New(slog.NewTextHandler(&text, nil)), viewtest.MemberAt(1)
	logEvent(log, view.Event{Kind: view.EventUp, Member: m})
	m.Metadata = metadata.Encode("web-3", nil, nil)
	logEvent(log, view.Event{Kind: view.EventLeft, Member: m})
	if got := text.String(); strings.Count(got, "name=") != 1 || !strings.HasSuffix(got, fmt.Sprintf("msg=left member=%v name=web-3\n", m.Addr())) {
		t.Error(got)
	}
}

// idlePublisher returns a publisher, and a function that publishes some new records.
func idlePublisher(t *testing.T) (*Publisher, func(...swim.Member[swim.ID])) {
	l := parttest.IdleLoop(t)
	s := metadata.NewStore(metadata.Config{Loop: l})
	s.FollowSelf()
	p := New(Config{
		Loop: l, Members: view.NewFeed(10, new(view.View), func() {}), Metadata: s,
		PublicCause: func(c *view.Cause) any { return c.State },
		FailedProbe: func(swim.ID, uint64) liveness.FailedProbe { return liveness.FailedProbe{} },
		IsInquiring: func() bool { return false },
	})
	p.Publish()
	return p, func(members ...swim.Member[swim.ID]) {
		t.Helper()
		parttest.Learn(t, p.loop, members...)
		for _, note := range p.loop.Outbox().Notifications {
			p.Add(note)
		}
		p.loop.Outbox().Reset()
		p.Publish()
		assert.Must(t, p.Check())
	}
}
