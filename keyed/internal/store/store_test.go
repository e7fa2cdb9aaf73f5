package store

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/keyed/internal/plan"
	"github.com/selkie-go/selkie/keyed/internal/wire"
)

func contentOf(c *Copy) map[string]string {
	content := make(map[string]string)
	for e := range c.Entries.All() {
		content[string(e.Key)] = string(e.Value)
	}
	return content
}

// put makes a change as a table that merges does.
func put(c *Copy, term plan.Term, key, value string) {
	c.Apply(term, Change{Effect: Put, Entry: Entry{Key: []byte(key), Value: []byte(value), Dot: c.Next(term)}}, 1)
}

func remove(c *Copy, term plan.Term, key string) {
	c.Apply(term, Change{Effect: Remove, Entry: Entry{Key: []byte(key)}}, 1)
}

func TestEntriesBehaveLikeAMap(t *testing.T) {
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		c, want := new(Copy), make(map[string]string)
		keys := 1 + random.IntN(300)
		for range 2000 {
			key := fmt.Sprint(random.IntN(keys))
			e, isFound := c.Entries.Get([]byte(key))
			if value, exists := want[key]; isFound != exists || string(e.Value) != value {
				t.Fatalf("seed %d: %q has %q, %t, want %q, %t", seed, key, e.Value, isFound, value, exists)
			}
			if random.IntN(3) == 0 {
				remove(c, 1, key)
				delete(want, key)
				continue
			}
			want[key] = string(bytes.Repeat([]byte{byte(random.Int())}, random.IntN(4)*random.IntN(60)))
			put(c, 1, key, want[key]) // Its dot grows from one byte to two.
		}
		assert.Equal(t, "the entries", contentOf(c), want)
		assert.Equal(t, "their number", c.Entries.Len(), len(want))
		assert.AtMost(t, "the records", len(c.Entries.records), c.Entries.Bytes()*3/2)
		for key := range maps.Keys(want) {
			remove(c, 1, key)
		}
		assert.Equal(t, "the bytes of an empty copy", c.Bytes(), 0)
	}
}

func TestDoubtsAndTombstonesAreCounted(t *testing.T) {
	c := new(Copy)
	for _, key := range []string{"set", "deleted", "removed"} {
		c.Entries.Put(Entry{Key: []byte(key)})
	}
	c.Entries.DoubtAll()
	c.Entries.DoubtAll()
	c.Entries.Put(Entry{Key: []byte("set")})
	c.Entries.Put(Entry{Key: []byte("deleted"), IsTombstone: true, Expires: 5})
	assert.Equal(t, "the doubts and tombstones", []int{c.Entries.doubted, c.TombstoneBytes()}, []int{1, tombstoneBytes + len("deleted")})
	c.Entries.Delete([]byte("removed"))
	c.DropTombstones()
	assert.Equal(t, "the same in the end", []int{c.Entries.doubted, c.TombstoneBytes()}, []int{0, 0})
	assert.Equal(t, "the entries", []any{contentOf(c), c.Entries.Len()}, []any{map[string]string{"set": ""}, 1})
}

func TestVictimsAreThoseThatWereNotUsed(t *testing.T) {
	c := new(Copy)
	for _, key := range []string{"a", "b", "c", "d"} {
		put(c, 1, key, "value")
	}
	assert.Equal(t, "the victims among new entries", len(c.Entries.Victims(1000, nil)), 0)
	c.Entries.Get([]byte("a"))
	assert.Equal(t, "the first victims", c.Entries.Victims(1000, []byte("c")), [][]byte{[]byte("b"), []byte("d")})
	assert.Equal(t, "the next one", c.Entries.Victims(1, nil), [][]byte{[]byte("a")})
}

func TestSnapshotCarriesTimesAsDurations(t *testing.T) {
	const sent, received Instant = 1000, 5_000_000
	c := &Copy{Gap: Gap{Until: sent + 50, Lost: plan.Loss{Term: 3, Holders: []plan.Process{7}}}}
	receipt := Receipt{CallID: CallID{Caller: 9, Number: 2, Floor: 2}, Answer: []byte("answer")}
	c.Apply(4, Change{Effect: Put, Entry: Entry{Key: []byte("key"), Expires: sent + 10}, Receipt: receipt}, sent)
	copied, err := ReadSnapshot(c.Snapshot(sent), received)
	assert.Must(t, err)
	assert.Equal(t, "the position", copied.Position, c.Position)
	assert.Equal(t, "the gap", []bool{copied.IsLostCopy(7, 3, received+49), copied.HasGap(received + 50)}, []bool{true, false})
	assert.Equal(t, "the keys that expire early", len(copied.Expired(received+9, 10)), 0)
	assert.Equal(t, "the keys that expire in time", len(copied.Expired(received+10, 10)), 1)
	answer, _ := copied.Receipts.Find(receipt.CallID)
	assert.Equal(t, "the receipt", answer, receipt.Answer)
}

func TestMergeCombinesOnlyWhatBothSidesHaveChanged(t *testing.T) {
	ours := new(Copy)
	for _, key := range []string{"kept", "ours", "theirs", "both", "we delete", "they delete", "we revive"} {
		put(ours, 1, key, "old")
	}
	theirs := ours.Clone()
	for _, key := range []string{"ours", "both", "we revive", "our new"} {
		put(ours, 2, key, "a")
	}
	for _, key := range []string{"theirs", "both", "their new"} {
		put(theirs, 3, key, "b")
	}
	remove(ours, 2, "we delete")
	remove(theirs, 3, "they delete")
	remove(theirs, 3, "we revive")

	want := map[string]string{"kept": "old", "ours": "a", "theirs": "b", "both": "ab", "we revive": "a", "our new": "a", "their new": "b"}
	for range 2 { // A second offer of the same copy changes nothing.
		at := ours.After(theirs, 2)
		ours.Merge(theirs, at, func(_, a, b []byte) []byte { return append(bytes.Clone(a), b...) })
		ours.NoteMerge(theirs, at)
		assert.Equal(t, "the entries", contentOf(ours), want)
		assert.Equal(t, "whether the history covers theirs", ours.History.Covers(theirs.History), true)
	}
}

func TestHistoryIsBounded(t *testing.T) {
	c := new(Copy)
	put(c, 1, "key", "")
	early := c.Clone()
	for term := range plan.Term(1000) {
		put(c, term+2, "key", "")
	}
	assert.AtMost(t, "the terms", len(c.History.latest), maxHistory)
	assert.Equal(t, "whether it covers its beginning", c.History.Covers(early.History), true)
}

func FuzzSnapshot(f *testing.F) {
	c := new(Copy)
	put(c, 1, "key", "value")
	change := Change{Effect: Put, Entry: Entry{Key: []byte("k"), Expires: 9}, Receipt: Receipt{CallID: CallID{Caller: 1}, Answer: []byte{0}}}
	c.Apply(1, change, 1)
	f.Add(c.Snapshot(1), []byte(change.Append(nil, 1)))
	f.Fuzz(func(t *testing.T, snapshot, change []byte) {
		c, err := ReadSnapshot(snapshot, 1)
		if err != nil {
			return
		}
		r := wire.NewReader(change)
		if next := ReadChange(&r, 1); r.Err() == nil {
			c.Apply(1, next, 1)
		}
		again, err := ReadSnapshot(c.Snapshot(1), 1)
		assert.Must(t, err)
		assert.Equal(t, "the entries", contentOf(again), contentOf(c))
	})
}
