package selkie

import (
	"net/netip"
	"reflect"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/dev/viewtest"
	"github.com/selkie-go/selkie/internal/node/metadata"
	"github.com/selkie-go/selkie/internal/node/view"
	"github.com/selkie-go/selkie/swim"
)

func TestOnlyKnownEventKindsAreReadFromText(t *testing.T) {
	for kind := range EventConflict + 2 {
		var got EventKind
		err := got.UnmarshalText([]byte(kind.String()))
		assert.Equal(t, kind.String(), err == nil && got == kind, kind <= EventConflict)
	}
}

func TestMembersAreFoundByName(t *testing.T) {
	d := new(view.View).Edit()
	for i, m := range []struct {
		name  string
		state State
	}{{"web", Down}, {"web", Alive}, {"web", Alive}, {"db", Left}, {"db", Down}} {
		id, err := swim.NewID(netip.MustParseAddrPort(parttest.Addr(i)), 1)
		if err != nil {
			t.Fatal(err)
		}
		d.Set(view.Member{ID: id, State: m.state, Metadata: metadata.Encode(m.name, nil, nil)})
	}
	n := &Node{members: view.NewFeed(1, d.Done(), func() {})}
	for name, want := range map[string]string{"web": parttest.Addr(1), "db": parttest.Addr(3)} {
		if m, ok := n.MemberNamed(name); !ok || m.Addr().String() != want {
			t.Errorf("%s is %v, %v, want %s", name, m, ok, want)
		}
	}
	if m, ok := n.MemberNamed("cache"); ok {
		t.Errorf("there is a cache: %v", m)
	}
}

func TestForgottenMemberTakesNoMemoryAfterItsRecordEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, _ := idleNode(t, Config{Protocol: swim.Config{ForgetAfter: time.Hour}})
		parttest.Learn(t, n.loop, parttest.Alive(parttest.Ann), parttest.Left(parttest.Ann))
		turns(t, n, time.Second)
		assert.Must(t, n.publisher.Forget(parttest.Ann))
		turns(t, n, time.Hour+time.Minute)
		if kept := slices.Collect(n.publisher.Forgotten()); len(kept) > 0 {
			t.Errorf("still kept: %v", kept)
		}
	})
}

func TestPublicEventKindsAreThoseOfTheView(t *testing.T) {
	for public, kind := range map[EventKind]view.EventKind{
		EventSnapshot:  view.EventSnapshot,
		EventUp:        view.EventUp,
		EventDown:      view.EventDown,
		EventLeft:      view.EventLeft,
		EventRestarted: view.EventRestarted,
		EventSuspect:   view.EventSuspect,
		EventRefuted:   view.EventRefuted,
		EventUpdated:   view.EventUpdated,
		EventForgotten: view.EventForgotten,
		EventActive:    view.EventActive,
		EventIdle:      view.EventIdle,
		EventDefunct:   view.EventDefunct,
		EventRejoined:  view.EventRejoined,
		EventConflict:  view.EventConflict,
	} {
		assert.Equal(t, kind.String(), public, EventKind(kind))
	}
}

func TestConversionsOfAMemberAreEqualAndLoseNothing(t *testing.T) {
	now := time.Now()
	cause := Cause{
		State: Down, Proof: swim.ProofRefused, Accuser: parttest.Ben, Confirmed: 1, Gossiped: true, LastHeard: now,
		Others: [swim.MaxAccusers - 1]ID{parttest.Eve}, Probe: FailedProbe{now, 3, 2, true}, isInherited: true,
	}
	want := Member{
		ID: parttest.Ann, Incarnation: 1, State: Down, Self: true, BeganEarlier: true, NeverMet: true,
		Since: now, Cause: &cause, metadata: metadata.Encode("ann", nil, nil),
	}
	for _, full := range []any{want, cause} {
		for field, value := range reflect.ValueOf(full).Fields() {
			assert.Equal(t, "the test leaves out "+field.Name, value.IsZero(), false)
		}
	}
	record := want.record()
	record.Cause.Public = publicCause(record.Cause)
	got := publicMember(&record)
	assert.Equal(t, "a second conversion is equal", publicMember(&record) == got, true)
	assert.Equal(t, "the cause", *got.Cause, cause)
	got.Cause = want.Cause
	assert.Equal(t, "the member", got, want)
}

// Ranging over the members copies nothing and takes no lock. Looking at each costs
// what it takes to fetch it from memory.
func BenchmarkMembers(b *testing.B) {
	n := &Node{members: view.NewFeed(1, viewtest.OfSize(10_000), func() {})}
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() { // updates flow meanwhile
		defer close(stopped)
		for i := 0; ; i++ {
			select {
			case <-stop:
				return
			case <-time.After(100 * time.Microsecond):
			}
			d := n.members.View().Edit()
			m := viewtest.MemberAt(i % 10_000)
			m.Incarnation = uint64(i + 1)
			d.Set(m)
			n.members.Publish(d.Done(), nil)
		}
	}()
	defer func() { close(stop); <-stopped }()
	b.Run("count", func(b *testing.B) {
		count := 0
		for range b.N { // b.Loop would keep the iterator from being inlined, as it is elsewhere
			for range n.Members() {
				count++
			}
		}
		b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(count), "ns/member")
	})
	b.Run("look", func(b *testing.B) {
		count, alive := 0, 0
		for range b.N {
			for m := range n.Members() {
				count++
				if m.State == Alive {
					alive++
				}
			}
		}
		if alive != count {
			b.Error("somebody is not alive")
		}
		b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(count), "ns/member")
	})
}
