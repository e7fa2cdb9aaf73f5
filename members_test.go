package selkie

import (
	"context"
	"net/netip"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/metadata"
	"github.com/selkie-go/selkie/swim"
)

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

func TestMembersAreFoundByName(t *testing.T) {
	d := (&view{}).edit()
	for i, m := range []struct {
		name  string
		state State
	}{{"web", Down}, {"web", Alive}, {"web", Alive}, {"db", Left}, {"db", Down}} {
		id, err := swim.NewID(netip.MustParseAddrPort(parttest.Addr(i)), 1)
		if err != nil {
			t.Fatal(err)
		}
		d.set(Member{ID: id, State: m.state, metadata: metadata.Encode(m.name, nil, nil)})
	}
	n := &Node{members: newMembers(1, d.done())}
	for name, want := range map[string]string{"web": parttest.Addr(1), "db": parttest.Addr(3)} {
		if m, ok := n.MemberNamed(name); !ok || m.Addr().String() != want {
			t.Errorf("%s is %v, %v, want %s", name, m, ok, want)
		}
	}
	if m, ok := n.MemberNamed("cache"); ok {
		t.Errorf("there is a cache: %v", m)
	}
}

func TestWatchYieldsNothingAfterItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var got []int
	watch(ctx, parttest.IdleLoop(t).Env, nil, func() []int { return []int{1, 2} }, func(i int) bool {
		got = append(got, i)
		cancel()
		return true
	})
	assert.Equal(t, "items", got, []int{1})
}

// eventAbout is the event number n of a test.
func eventAbout(n int) []Event { return []Event{{Kind: EventUp, Member: memberAt(n)}} }
