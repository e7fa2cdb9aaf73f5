package selkie

import (
	"slices"
	"testing"
	"time"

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
