package replica

import (
	"fmt"
	"testing"
	"time"
)

// act lets a store set the key k, or delete it if the value is empty, after a second. The writes of
// store 1 are early.
func (c *cluster) act(i int, value string) {
	c.pass(time.Second, 0, 1)
	var e *Entry
	if value == "" {
		e = c.delete(i, "k")
	} else {
		e = c.set(i, "k", value)
	}
	if i == 1 {
		c.stores[1].NoteEarly(e)
	}
}

// Rule C1. The test tries each sequence of four writes and deletions by two stores.
func TestEarlyWritesHaveTheEffectThatARightClockWouldGiveThem(t *testing.T) {
	type write struct {
		store int
		value string
	}
	run := func(merge MergeFunc, skew time.Duration, asker int, writes []write) string {
		c := newCluster(t, 2).merging(merge)
		c.skew[1] = skew
		for _, w := range writes {
			c.act(w.store, w.value)
		}
		c.skew[1] = min(0, skew+time.Hour) // The clock may be corrected before the copy.
		c.pass(time.Minute, 0, 1)
		c.stores[1].NoteClock(c.stores[0].Writer, c.clock(0))
		var outbox []*Entry
		c.stores[1].Rewritten = func(e *Entry) { outbox = append(outbox, e) }
		c.repair(asker, 1-asker)
		for _, e := range outbox {
			c.hand(1, 0, e)
		}
		return fmt.Sprintf("%q and %q", c.stores[0].Get("m", "k").Value, c.stores[1].Get("m", "k").Value)
	}
	const length = 4
	for choices := range 1 << (2 * length) {
		var writes []write
		for i := range length {
			choice := choices >> (2 * i)
			writes = append(writes, write{choice & 1, []string{"", string(rune('a' + i))}[choice>>1&1]})
		}
		for _, merge := range []MergeFunc{nil, union} {
			for asker, skew := range []time.Duration{-2500 * time.Millisecond, -100 * time.Hour} {
				got, want := run(merge, skew, asker, writes), run(merge, 0, asker, writes)
				if got != want {
					t.Fatalf("%v, merged %v, with a clock off by %v: %s, want %s", writes, merge != nil, skew, got, want)
				}
			}
		}
	}
}

// Rule C1.
func TestCorrectedWriteIsANewOne(t *testing.T) {
	for skew, want := range map[time.Duration]string{0: "[]", -time.Hour: "[2]"} {
		c := newCluster(t, 2)
		c.skew[1] = skew
		var numbers []uint64
		c.stores[1].Rewritten = func(e *Entry) { numbers = append(numbers, e.Own()) }
		c.act(0, "earlier")
		c.act(1, "early")
		c.stores[1].NoteClock(0, c.clock(0))
		c.repair(1, 0)
		c.want(0, "k", "early")
		if fmt.Sprint(numbers) != want {
			t.Errorf("with a clock off by %v, the writes %v were made again, want %s", skew, numbers, want)
		}
	}
}

// Rule C1. Store 0 replaces the early write, and store 2 passes that on.
func TestFastClockOfAThirdMemberDoesNotReviveAnEarlyWrite(t *testing.T) {
	c := newCluster(t, 3)
	c.skew[2] = time.Hour
	c.act(1, "early")
	c.hand(1, 0, c.stores[1].Get("m", "k"))
	c.stores[1].NoteClock(c.stores[0].Writer, c.clock(0))
	c.act(0, "later")
	c.repair(2, 0)
	c.stores[1].NoteClock(c.stores[2].Writer, c.clock(2))
	c.repair(1, 2)
	c.want(1, "k", "later")
}

func TestRewritingAKeyTakesNoMoreMemoryForEarlyWrites(t *testing.T) {
	c := newCluster(t, 2).merging(union)
	for range 10 {
		c.act(1, "")
		c.act(1, "a")
		c.act(1, "b")
	}
	if count := len(c.stores[1].early.writes); count != 2 {
		t.Errorf("%d writes are remembered, want the last deletion and the last value", count)
	}
}
