package selkie

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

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
