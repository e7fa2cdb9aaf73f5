package selkie

import (
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/swim"
)

// eventAbout is the event number n of a test.
func eventAbout(n int) []Event { return []Event{{Kind: EventUp, Member: memberAt(n)}} }

func TestNewWatcherGetsASnapshotFirst(t *testing.T) {
	f := newMembers(4, viewOf(3))
	w := f.subscribe()
	f.publish(viewOf(4), eventAbout(3))
	got := f.take(w, nil)
	if len(got) != 1 || got[0].Kind != EventSnapshot || len(got[0].Members) != 4 {
		t.Errorf("got %v, want one snapshot of 4 that the event is part of", got)
	}
}

func TestWatcherGetsEveryEventInOrder(t *testing.T) {
	f := newMembers(4, viewOf(0))
	w := f.subscribe()
	memory := f.take(w, nil)
	next := 0
	for range 10 {
		for range 3 {
			f.publish(viewOf(0), eventAbout(next))
			next++
		}
		memory = f.take(w, memory)
		for i, e := range memory {
			if want := memberAt(next - 3 + i); e.Member != want || len(memory) != 3 {
				t.Fatalf("event %d of %d is about %v, want %v", i, len(memory), e.Member, want)
			}
		}
	}
}

func TestWatcherThatFellBehindGetsASnapshotInstead(t *testing.T) {
	f := newMembers(4, viewOf(0))
	w := f.subscribe()
	f.take(w, nil)
	for i := range 5 {
		f.publish(viewOf(i+1), eventAbout(i))
	}
	got := f.take(w, nil)
	if len(got) != 1 || got[0].Kind != EventSnapshot || len(got[0].Members) != 5 {
		t.Errorf("got %v, want one snapshot of 5", got)
	}
	f.publish(viewOf(6), eventAbout(5))
	if got := f.take(w, nil); len(got) != 1 || got[0].Kind != EventUp {
		t.Errorf("got %v, want the event after the snapshot", got)
	}
	if f.lost.Load() != 1 {
		t.Errorf("%d times behind, want 1", f.lost.Load())
	}
}

func TestEventKindsHaveNames(t *testing.T) {
	seen := make(map[string]bool)
	for k := range numEventKinds {
		if name := k.String(); name == "" || seen[name] {
			t.Errorf("kind %d is called %q", uint8(k), name)
		}
		seen[k.String()] = true
	}
}

func TestACauseSaysHowItIsKnown(t *testing.T) {
	accuser := memberAt(0).ID
	for _, test := range []struct {
		cause Cause
		want  string
	}{
		{Cause{State: Left}, "it left the cluster"},
		{Cause{State: Down, Proof: swim.ProofRefused, Accuser: accuser}, "its process is gone: its machine refuses connections"},
		{Cause{State: Suspect, Proof: swim.ProofWitnessed, Accuser: accuser}, "several members tried to reach it at the same time, and none could"},
		{Cause{State: Down}, "it did not answer"},
		{Cause{State: Down, Accuser: accuser}, "it did not answer " + accuser.Addr().String()},
		{Cause{State: Down, Accuser: accuser, Confirmed: 1}, "it did not answer " + accuser.Addr().String() + " and another member"},
		{Cause{State: Down, Accuser: accuser, Confirmed: 2}, "it did not answer " + accuser.Addr().String() + " and 2 other members"},
	} {
		if got := test.cause.String(); got != test.want {
			t.Errorf("%+v is %q, want %q", test.cause, got, test.want)
		}
	}
}

func TestWatcherMayBeAWholeBufferBehind(t *testing.T) {
	m := newMembers(1, viewOf(0))
	w := m.subscribe()
	m.take(w, nil)
	m.publish(m.view(), eventAbout(1))
	m.unsubscribe(w)
	m.publish(m.view(), eventAbout(2))
	assert.Equal(t, "events", m.take(w, nil), eventAbout(1))
}

func TestOnlyKnownEventKindsAreReadFromText(t *testing.T) {
	for kind := range numEventKinds + 1 {
		var got EventKind
		err := got.UnmarshalText([]byte(kind.String()))
		assert.Equal(t, kind.String(), err == nil && got == kind, kind < numEventKinds)
	}
}
