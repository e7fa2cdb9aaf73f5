package replica

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func TestSnapshotIsRestoredUnlessItIsCut(t *testing.T) {
	c := newCluster(t, 1)
	s, name := c.newStore(1), strings.Repeat("n", MaxName)
	if _, err := s.Import(start, nil); err != nil {
		t.Error(err)
	}
	s.Set(start, name, name, nil)
	data := AppendItem(make([]byte, snapshotHead), s.Get(name, name).Append(nil))
	for size := 1; size <= len(data); size++ {
		again := c.newStore(2)
		_, err := again.Import(start, data[:size])
		if whole := size == len(data); (err == nil) != (whole || size == 8) || (again.live.count == 1) != whole || again.past.met != 0 {
			t.Fatal(size, err)
		}
	}
}

func TestExchangeWaitsForGossipAndBacksOff(t *testing.T) {
	for theirs, want := range map[uint64][]int{2 | isSettled: {1, 3, 7}, 2: {4, 6, 10}} {
		s := newCluster(t, 1).newStore(1)
		s.Set(start, "m", "k", nil)
		s.Differs(start, s.Digest(start))
		var began []int
		for second := range 11 {
			if s.Differs(start.Add(time.Duration(second)*time.Second), theirs) {
				began = append(began, second)
			}
		}
		if !slices.Equal(began, want) {
			t.Error(theirs, began)
		}
	}
}

func TestRoomEndsAtTheLimits(t *testing.T) {
	small, large := &Entry{Value: []byte{}}, &Entry{Value: []byte{1}}
	for _, c := range []struct {
		all  int
		next *Entry
		fits bool
	}{
		{MaxBytes - 1, large, true}, {MaxBytes, large, false}, {MaxBytes + 1, small, true},
	} {
		a := accounts{room: room{values: c.all}}
		if (a.checkWrite(c.next, small) == nil) != c.fits {
			t.Errorf("%+v", c)
		}
	}
}

func TestMergeFunctionGetsOnlyTwoDifferentValues(t *testing.T) {
	s := Store{Merge: map[string]MergeFunc{"m": func(string, []byte, []byte) []byte { panic("called") }}}
	for _, pair := range [][2]Entry{
		{{Map: "m"}, {Value: []byte{}}}, {{Map: "m", Value: []byte{}}, {}}, {{Map: "m"}, {Value: []byte{1}}}, {{Map: "m", Value: []byte{1}}, {}},
		{{Map: "m", Value: []byte{1}}, {Value: []byte{1}}}, {{Value: []byte{1}}, {Value: []byte{2}}},
	} {
		if s.merge(&pair[0], &pair[1]) == nil || s.Stats.BadMerges > 0 {
			t.Fatal(pair)
		}
	}
}
