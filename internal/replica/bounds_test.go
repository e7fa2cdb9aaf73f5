package replica

import (
	"slices"
	"testing"
	"time"
)

// These tests go to the exact limits of times and sizes.

func lone() *Store { return &Store{Writer: 1, Random: func() uint64 { return 1 }} }

func TestStampMayBeExactlyADayAhead(t *testing.T) {
	s := lone()
	edge := &Entry{Key: "edge", Value: []byte{}, Stamp: Stamp{timeOf(start.Add(MaxAhead)), 2}}
	if _, err := s.Exchange(start, edge.Append(nil), packet); err != nil {
		t.Fatal(err)
	}
	s.Set(start.Add(2*MaxAhead), "", "wrong", nil)
	s.Set(start, "", "next", nil)
	if got := s.entries[""]["edge"]; got.Stamp != edge.Stamp {
		t.Errorf("%v became %v", edge, got)
	}
	if got := s.entries[""]["next"]; got.Stamp.Time >= timeOf(start.Add(2*MaxAhead)) {
		t.Errorf("the wrong clock is still used: %v", got)
	}
}

func TestDeletionIsRememberedForItsWholeTime(t *testing.T) {
	s := lone()
	s.Set(start.Add(-time.Second), "m", "key", nil)
	s.Delete(start, "m", "key")
	s.Run(Remembered)
	if s.Sweep(start.Add(10 * Remembered)); s.Digest(start) == 0 {
		t.Error("it is forgotten too early")
	}
	s.Run(sweepEvery)
	if s.Sweep(start); s.Digest(start) != 0 || len(s.accounts.byWriter) != 0 {
		t.Errorf("after the next sweep there are %d entries and %d accounts", s.index.count, len(s.accounts.byWriter))
	}
	for pause, want := range map[time.Duration]bool{Remembered: false, Remembered + time.Millisecond: true} {
		x := lone()
		x.noteMeeting(start)
		if x.noteMeeting(start.Add(pause)); x.past.unasked != want {
			t.Errorf("after %v it is alone since %v", pause, x.past.away)
		}
	}
}

func TestSketchFromTheDistantPastDeletesNothing(t *testing.T) {
	s := lone()
	s.Set(start.Add(-2*Remembered), "m", "key", nil)
	if _, err := s.Exchange(start, lone().sketchOf(start, span{}, firstCells, packet), packet); err != nil || s.index.count != 1 {
		t.Errorf("%d entries, %v", s.index.count, err)
	}
}

func TestEmptyValueFollowsADeletionInAMergedMap(t *testing.T) {
	s := lone()
	s.Merge = map[string]MergeFunc{"m": union}
	s.Set(start, "m", "key", nil)
	s.Delete(start, "m", "key")
	if change, err := s.Set(start, "m", "key", nil); change == nil {
		t.Errorf("the key stays deleted: %v", err)
	}
}

func TestMergedValueMustBeStable(t *testing.T) {
	for name, f := range map[string]MergeFunc{
		"good":           func(string, []byte, []byte) []byte { return make([]byte, MaxValue) },
		"large":          func(string, []byte, []byte) []byte { return make([]byte, MaxValue+1) },
		"not idempotent": func(_ string, a, b []byte) []byte { return []byte{a[0] + b[0]} },
	} {
		if _, ok := tryMerge(f, "key", []byte{1}, []byte{2}); ok != (name != "not idempotent") {
			t.Errorf("%s: accepted: %v", name, ok)
		}
	}
}

func TestItemsBeginWith16To31(t *testing.T) {
	for first, want := range map[byte]bool{15: false, 16: true, 31: true, 32: false} {
		if IsItem([]byte{first}) != want {
			t.Errorf("%d is an item: %v", first, !want)
		}
	}
}

func TestAnswerHasALimitedNumberOfFullItems(t *testing.T) {
	s, e := lone(), &Entry{Value: make([]byte, packet-entryHead)}
	if got := len(appendEntries(nil, slices.Values(slices.Repeat([]*Entry{e}, 20)), packet)); got != maxAnswer {
		t.Errorf("%d entries", got)
	}
	s.exchange.peeler.Theirs = make([]uint64, 2*packet)
	if got := len(s.difference(packet)); got != maxAnswer/2 {
		t.Errorf("%d wants", got)
	}
}

func TestSpanMayBeSmallerThanABucket(t *testing.T) {
	var x index
	x.add(&Entry{sum: 0x1230 << 48})
	x.add(&Entry{sum: 0x1240 << 48})
	if got := slices.Collect(x.in(span{12, 0x123})); len(got) != 1 {
		t.Errorf("%d entries", len(got))
	}
}

func TestLastTokenOfARateNeedsNoWait(t *testing.T) {
	r := rate{left: 1, at: start}
	if wait := r.wait(start, 1); wait != 0 {
		t.Errorf("it waits for %v", wait)
	}
}

func TestReplacedValueLeavesTheRestOfAShare(t *testing.T) {
	s := lone()
	for _, key := range []string{"a", "b", "b"} {
		s.Set(start, "", key, nil)
	}
	if got := s.Usage().Own; got != 2*(Overhead+1) {
		t.Errorf("two entries count as %d bytes", got)
	}
}
