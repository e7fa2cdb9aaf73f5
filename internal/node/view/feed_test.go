package view

import (
	"context"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
)

func TestNewWatcherGetsASnapshotFirst(t *testing.T) {
	f := NewFeed(4, viewOf(3), func() {})
	w := f.subscribe()
	f.Publish(viewOf(4), eventAbout(3))
	got := f.take(w, nil)
	if len(got) != 1 || got[0].Kind != EventSnapshot || got[0].Snapshot.Len() != 4 {
		t.Errorf("got %v, want one snapshot of 4 that the event is part of", got)
	}
}

func TestWatcherGetsEveryEventInOrder(t *testing.T) {
	f := NewFeed(4, viewOf(0), func() {})
	w := f.subscribe()
	memory := f.take(w, nil)
	next := 0
	for range 10 {
		for range 3 {
			f.Publish(viewOf(0), eventAbout(next))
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
	f := NewFeed(4, viewOf(0), func() {})
	w := f.subscribe()
	f.take(w, nil)
	for i := range 5 {
		f.Publish(viewOf(i+1), eventAbout(i))
	}
	got := f.take(w, nil)
	if len(got) != 1 || got[0].Kind != EventSnapshot || got[0].Snapshot.Len() != 5 {
		t.Errorf("got %v, want one snapshot of 5", got)
	}
	f.Publish(viewOf(6), eventAbout(5))
	if got := f.take(w, nil); len(got) != 1 || got[0].Kind != EventUp {
		t.Errorf("got %v, want the event after the snapshot", got)
	}
	if f.lost.Load() != 1 {
		t.Errorf("%d times behind, want 1", f.lost.Load())
	}
}

func TestWatcherMayBeAWholeBufferBehind(t *testing.T) {
	m := NewFeed(1, viewOf(0), func() {})
	w := m.subscribe()
	m.take(w, nil)
	m.Publish(m.View(), eventAbout(1))
	m.unsubscribe(w)
	m.Publish(m.View(), eventAbout(2))
	assert.Equal(t, "events", m.take(w, nil), eventAbout(1))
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
