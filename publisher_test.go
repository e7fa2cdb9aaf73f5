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
	"github.com/selkie-go/selkie/internal/replica"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/mem"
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
	l := idleLoop(t, swim.Member[ID]{ID: memberAt(1).ID}, swim.Member[ID]{ID: memberAt(2).ID})
	d := viewOf(0).edit()
	self := memberAt(0)
	self.Self = true
	for _, m := range []Member{self, memberAt(2), memberAt(3)} {
		d.set(m)
	}
	p := &publisher{loop: l, members: newMembers(1, d.done()), compared: l.clock()}
	if due := p.compareDue(); due != p.compared.Add(compareRest) {
		t.Errorf("the sizes agree, and the view is compared at %v", due)
	}
	d.compare(l.core.Known(), l.isKnown, new(arrivals).holds, time.Now())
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

func TestForgottenMemberIsNotListedUntilItReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		nodes := cluster(t, network, 4)
		n, gone := nodes[0], nodes[3].Self().ID
		for _, id := range []ID{gone, n.Self().ID, {}} {
			if n.Forget(id) == nil {
				t.Errorf("%v was forgotten", id)
			}
		}
		nodes[3].Close()
		settle(nodes[:3], func(n *Node) bool { return count(n, Down) == 1 })
		r := record(t, n)
		if err := n.Forget(gone); err != nil {
			t.Fatal(err)
		}
		if e := <-r.events; e.Kind != EventForgotten || e.Member.ID != gone {
			t.Errorf("got %v", e)
		}
		time.Sleep(3 * compareRest)
		wantStates(t, n, Down, 0)
		wantStates(t, nodes[1], Down, 1)

		back := start(t, network, addr(3), seeds(addr(1)))
		settle(nodes[:3], func(n *Node) bool { return count(n, Alive) == 4 })
		wantState(t, n, addr(3), Alive)
		back.Close()
		time.Sleep(3 * compareRest)
		wantState(t, n, addr(3), Down)
	})
}

func TestForgottenMemberTakesNoMemoryAfterItsRecordEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		n := start(t, network, addr(0), func(c *Config) { c.Protocol.ForgetAfter = time.Hour })
		other := start(t, network, addr(1), seeds(addr(0)))
		time.Sleep(5 * time.Second)
		other.Leave(t.Context())
		other.Close()
		time.Sleep(time.Second)
		if err := n.Forget(other.Self().ID); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Hour + compareRest)
		n.do(func() {
			if len(n.publisher.forgotten) > 0 {
				t.Errorf("still kept: %v", n.publisher.forgotten)
			}
		})
	})
}

// idlePublisher returns a publisher, and a function that publishes some new records.
func idlePublisher(t *testing.T) (*publisher, func(...swim.Member[ID])) {
	s, _ := idleShared(t)
	p := newPublisher(s.loop, newMembers(10, &view{}), s, new(failedProbes))
	p.publish()
	return p, func(members ...swim.Member[ID]) {
		t.Helper()
		learn(t, p.loop, members...)
		for _, note := range p.out.Notifications {
			p.add(note)
		}
		p.out.Reset()
		p.publish()
		assert.Must(t, p.check())
	}
}

func TestMemberIsPublishedAsSoonAsItsNameIsKnown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, publish := idlePublisher(t)
		log := assert.LogOf(&p.log, slog.LevelDebug)
		giveName(t, p.shared, ben)
		publish(tagged(ann))
		log.Want(t)
		assert.Equal(t, "peers while one is held back", len(p.peers()), 1)
		giveName(t, p.shared, ann)
		publish()
		log.Want(t, "INFO msg=up", "INFO msg=active")
		publish(tagged(ben))
		log.Want(t, "INFO msg=up")
		publish(alive(eve))
		assert.Equal(t, "peers", len(p.peers()), 3)
	})
}

func TestCauseHasOurFailedProbe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, publish := idlePublisher(t)
		p.probes.add(Member{ID: ann}, FailedProbe{Helpers: 2})
		publish(alive(ann), swim.Member[ID]{ID: ann, State: Suspect})
		m, _ := p.members.view().find(ann.Addr())
		assert.Equal(t, "helpers", m.Cause.Probe.Helpers, 2)
	})
}

func TestComparisonDropsWhatTheCoreHasForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, publish := idlePublisher(t)
		assert.Must(t, p.shared.setOwn(noMetadata))
		p.shared.followSelf()
		giveName(t, p.shared, ann)
		giveName(t, p.shared, ben)
		publish(tagged(ann))
		d := p.members.view().edit()
		d.set(Member{ID: eve, State: Down})
		p.members.publish(d.done(), nil)
		p.forgotten[ben.Addr()] = ben
		time.Sleep(compareRest)
		publish()
		for id, want := range map[ID]bool{me: true, ann: true, ben: false} {
			assert.Equal(t, "metadata of "+id.String(), p.shared.metadataOf(id) != "", want)
		}
		assert.Equal(t, "members", p.members.view().size, 2)
		assert.Equal(t, "forgotten identities", len(p.forgotten), 0)
	})
}

func TestForgetTakesOnlyTheIdentityOfAnotherMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, publish := idlePublisher(t)
		publish(alive(ann), gone(ann))
		assert.Must(t, p.core.Leave(p.out))
		publish()
		log := assert.LogOf(&p.log, slog.LevelInfo)
		for _, id := range []ID{{}, me, generation(ann, 2)} {
			if err := p.forget(id); !strings.Contains(fmt.Sprint(err), "no other member") {
				t.Errorf("%v: %v", id, err)
			}
		}
		assert.Must(t, p.forget(ann))
		log.Want(t, "forgotten")
		time.Sleep(compareRest)
		publish()
		assert.Equal(t, "members", p.members.view().size, 1)
		publish(alive(generation(ann, 2)))
		assert.Equal(t, "forgotten identities after its return", len(p.forgotten), 0)
	})
}

func TestEventsAreLoggedByTheirImportance(t *testing.T) {
	var logger *slog.Logger
	log := assert.LogOf(&logger, slog.LevelDebug)
	for kind, want := range map[swim.NotificationKind]string{
		swim.NotifySuspect: "DEBUG msg=suspect", swim.NotifyDefunct: "INFO msg=defunct", swim.NotifyConflict: "WARN", swim.NotifyRejoin: "WARN",
	} {
		logEvent(logger, Event{Kind: kindOf(swim.Notification[ID]{Kind: kind, Member: gone(me)})})
		log.Want(t, want)
	}
	logEvent(logger, Event{Kind: EventDown, Member: Member{Cause: &Cause{}}})
	log.Want(t, "cause=")
}

func TestUnansweredMemberIsAPeerOnlyWithMetadata(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, publish := idlePublisher(t)
		assert.Must(t, p.core.HandleUpdate(swim.Update[ID]{Member: alive(ann)}, p.out))
		assert.Must(t, p.core.SendState(ann, replica.WantAll(), p.out))
		time.Sleep(2 * p.core.Config().Period)
		publish(alive(ben))
		assert.Equal(t, "peers without it", len(p.peers()), 1)
		giveName(t, p.shared, ann)
		publish()
		assert.Equal(t, "peers with it", len(p.peers()), 2)
	})
}

func TestLogOfAnEventHasTheNameOfTheMember(t *testing.T) {
	var text strings.Builder
	log, m := slog.New(slog.NewTextHandler(&text, nil)), memberAt(1)
	logEvent(log, Event{Kind: EventUp, Member: m})
	m.metadata = newMetadata("web-3", nil, nil)
	logEvent(log, Event{Kind: EventLeft, Member: m})
	if got := text.String(); strings.Count(got, "name=") != 1 || !strings.HasSuffix(got, fmt.Sprintf("msg=left member=%v name=web-3\n", m.Addr())) {
		t.Error(got)
	}
}
