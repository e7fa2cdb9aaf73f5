package replica

import (
	"testing"
	"time"
)

// These tests go to the exact limits of times and sizes.

func lone() *Store { return &Store{Writer: 1} }

func TestStampMayBeExactlyADayAhead(t *testing.T) {
	s := lone()
	edge := &Entry{Key: "edge", Value: []byte{}, Stamp: Stamp{timeOf(start.Add(MaxAhead)), 2}}
	if err := s.TakeRecords(start, s.AppendRecord(nil, edge)); err != nil {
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
		t.Errorf("after the next sweep there are %d entries and %d accounts", s.live.count, len(s.accounts.byWriter))
	}
	for pause, want := range map[time.Duration]bool{Remembered: false, Remembered + time.Millisecond: true} {
		x := lone()
		x.noteMeeting(start)
		if x.noteMeeting(start.Add(pause)); (x.past.away != 0) != want {
			t.Errorf("after %v it is alone since %v", pause, x.past.away)
		}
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
