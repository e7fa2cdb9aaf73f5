package replica

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestMalformedItemsChangeNothing(t *testing.T) {
	s := newCluster(t, 1).newStore(1)
	good := (&Entry{Map: "long name", Key: "long key"}).Append(nil)
	sketch := s.sketchOf(start, span{}, 1, 1000)
	with := func(b []byte, i int, value byte) []byte { return slices.Replace(slices.Clone(b), i, i+1, value) }
	bad := [][]byte{
		with(good, len(good)-1, 2), with(good, 0, itemLarge), append(slices.Clone(good), 'x'), (&Entry{Value: make([]byte, MaxValue+1)}).Append(nil),
		with(sketch, 9, maxBits+1), with(sketch, 11, 1), {itemWant, 1}, {itemMetadata, 9}, {itemMetadata, 1, 'a'},
	}
	for size := range good {
		bad = append(bad, good[:size])
	}
	for size := range sketch {
		if size != sketchHead {
			bad = append(bad, sketch[:size])
		}
	}
	for _, item := range bad {
		_, exchanged := s.Exchange(start, item, 1000)
		_, received := s.Receive(start, item)
		_, named := new(Metadata).Exchange(start, item, 1000)
		for _, err := range []error{exchanged, received, named, s.TakeRecords(start, AppendItem(nil, item))} {
			if !errors.Is(err, ErrMalformed) || s.index.count > 0 {
				t.Fatalf("%.40x: %v", item, err)
			}
		}
	}
	for _, item := range [][]byte{new(Entry).Append(nil), with(sketch, 9, maxBits), sketch[:sketchHead]} {
		if _, err := s.Exchange(start, item, 1000); err != nil {
			t.Errorf("%x: %v", item, err)
		}
	}
}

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
		if whole := size == len(data); (err == nil) != (whole || size == 8) || (again.index.count == 1) != whole || again.past.met != 0 {
			t.Fatal(size, err)
		}
	}
}

func TestEntryLargerThanAnItemIsAskedForByItsSum(t *testing.T) {
	s := newCluster(t, 1).newStore(1)
	written, _ := s.Set(start, "m", "k", make([]byte, 100))
	change := s.Gossip(written)
	answers, _ := s.Exchange(start, WantAll(), len(change)-1)
	want, large := WantLarge(answers[0])
	if answers, _ = s.Exchange(start, want, len(change)); !large || !bytes.Equal(answers[0][1:], change[1:]) {
		t.Fatal(answers)
	}
	for _, item := range [][]byte{nil, {itemLarge}, change} {
		if _, large := WantLarge(item); large {
			t.Error(item)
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
		all, share int
		next       *Entry
		fits       bool
	}{
		{MaxBytes - 1, MaxShare - 1, large, true}, {MaxBytes, 0, large, false}, {0, MaxShare, large, true}, {MaxBytes + 1, 0, small, true},
	} {
		a := accounts{room: room{values: c.all}, byWriter: map[uint64]account{0: {room: room{values: c.share}}}}
		if (a.checkWrite(c.next, small, false) == nil) != c.fits {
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
