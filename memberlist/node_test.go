package memberlist

import (
	"reflect"
	"testing"
	"testing/synctest"
	"time"
)

// eventsAbout returns an option that sends a machine's events about one member to a channel.
func eventsAbout(name string, events chan<- NodeEvent) func(*machine) {
	return func(m *machine) {
		m.onEvent = func(kind NodeEventType, n *Node) {
			if n.Name == name {
				events <- NodeEvent{kind, n}
			}
		}
	}
}

func TestMemberKeepsItsPointerWhileItsFieldsAreUnchanged(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		events := make(chan NodeEvent, 100)
		m := w.start(0, eventsAbout("m1", events))
		other := w.join(w.start(1), m)
		node := m.find("m1")
		if err := other.UpdateNode(0); err != nil || m.find("m1") != node {
			t.Errorf("an update without a change replaced the node, with the error %v", err)
		}
		other.link.silent.Store(true)
		time.Sleep(time.Minute)
		other.link.silent.Store(false)
		time.Sleep(time.Minute)
		other.Leave(0)
		synctest.Sleep(time.Second)
		if len(events) != 4 {
			t.Fatalf("got %d events, want two joins and two leaves", len(events))
		}
		for _, kind := range []NodeEventType{NodeJoin, NodeLeave, NodeJoin, NodeLeave} {
			if got, want := <-events, (NodeEvent{kind, node}); got != want {
				t.Errorf("got event %d with %p, want %d with %p", got.Event, got.Node, kind, node)
			}
		}
	})
}

func TestNodeOfAnotherMemberIsNeverWritten(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		events := make(chan NodeEvent, 100)
		m := w.start(0, eventsAbout("m1", events))
		other := w.join(w.start(1), m)
		first := (<-events).Node
		want := *first
		go func() {
			other.meta.Store(1)
			other.UpdateNode(0)
			other.Leave(0)
		}()
		for range 1000 { // The race detector checks these reads.
			if time.Sleep(10 * time.Millisecond); !reflect.DeepEqual(*first, want) {
				t.Fatalf("the node changed to %+v", *first)
			}
		}
		if update, leave := <-events, <-events; string(update.Node.Meta) != "1" || leave != (NodeEvent{NodeLeave, update.Node}) {
			t.Errorf("the update had %p with the metadata %q, and the leave %p", update.Node, update.Node.Meta, leave.Node)
		}
	})
}

func TestLeaveHasTheNodeOfTheJoinAfterAChangeWithoutAnEvent(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		events := make(chan NodeEvent, 100)
		m := w.start(0, eventsAbout("m1", events))
		w.join(w.start(1), m).Shutdown()
		w.join(w.start(1, func(m *machine) { m.conf.DelegateProtocolMax = 1 }), m)
		time.Sleep(time.Second)
		if n := m.find("m1"); n.DMax != 1 {
			t.Fatalf("the new version is unknown: %+v", *n)
		}
		m.link.silent.Store(true)
		if join, leave := <-events, <-events; leave != (NodeEvent{NodeLeave, join.Node}) {
			t.Errorf("the join had %p, and event %d %p", join.Node, leave.Event, leave.Node)
		}
	})
}
