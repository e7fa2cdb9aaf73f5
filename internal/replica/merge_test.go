package replica

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"time"
)

// smallest keeps the smaller value, so neither length nor order of bytes tells which value is the
// merged one.
func smallest(_ string, a, b []byte) []byte { return slices.MinFunc([][]byte{a, b}, bytes.Compare) }

// withFunction gives only the first stores the function.
func (c *cluster) withFunction(count int, f MergeFunc) *cluster {
	for _, s := range c.stores[:count] {
		s.Merge = map[string]MergeFunc{"m": f}
	}
	return c
}

// push sends the entry of a key as the outbox does.
func (c *cluster) push(from, to int, key string) {
	c.t.Helper()
	s := c.stores[from]
	if err := c.stores[to].TakeRecords(c.now, s.AppendRecord(nil, s.Get("m", key))); err != nil {
		c.t.Fatal(err)
	}
}

func TestStoreWithoutTheFunctionKeepsTheLatestWrite(t *testing.T) {
	c := newCluster(t, 2).withFunction(1, union)
	c.set(0, "k", "z")
	earlier := c.stores[0].AppendRecord(nil, c.stores[0].Get("m", "k"))
	c.push(0, 1, "k")
	c.set(0, "k", "a")
	c.push(0, 1, "k")
	if err := c.stores[1].TakeRecords(c.now, earlier); err != nil {
		t.Fatal(err)
	}
	c.want(1, "k", "az")
	if got := fmt.Sprint(c.stores[0].Unmerged(), c.stores[1].Unmerged()); got != "map[] map[m:1]" || !c.areEqual() {
		t.Errorf("unmerged maps: %s; equal: %v", got, c.areEqual())
	}
	c.delete(0, "k")
	if c.push(0, 1, "k"); c.stores[1].HasUnmerged() {
		t.Error("a deletion needs the function")
	}
}

func TestMergedValueBeatsItsPartsAtStoresWithoutTheFunction(t *testing.T) {
	c := newCluster(t, 4).withFunction(2, smallest)
	c.set(0, "k", "a")
	c.set(1, "k", "later")
	c.push(1, 2, "k")
	c.push(1, 3, "k")
	c.push(0, 1, "k")
	c.repair(2, 1)
	restarted := c.newStore(2)
	for record := range c.stores[2].Records() {
		if err := restarted.Load(c.now, record); err != nil {
			t.Fatal(err)
		}
	}
	c.stores[2] = restarted
	c.repair(2, 3)
	c.want(2, "k", "a")
	c.want(3, "k", "a")
}

// Stores 3 to 5 lack the function. They end with the values of the others, whatever they have seen
// before.
func TestStoresWithoutTheFunctionConverge(t *testing.T) {
	for _, f := range []MergeFunc{union, smallest} {
		c := newCluster(t, 6).withFunction(3, f)
		for round := range 200 {
			for range 6 {
				c.pass(time.Duration(c.rnd.IntN(2)) * time.Millisecond)
				writer, key := c.rnd.IntN(3), fmt.Sprint(round/2)
				if c.rnd.IntN(10) == 0 {
					c.delete(c.rnd.IntN(6), key)
				}
				c.set(writer, key, string(rune('a'+c.rnd.IntN(26))))
				c.push(writer, c.rnd.IntN(6), key)
				c.push(writer, c.rnd.IntN(6), key)
			}
			for repairs := 0; !c.areEqual(); repairs++ {
				if repairs == 200 {
					t.Fatalf("the copies still differ in round %d", round)
				}
				pair := c.rnd.Perm(6)
				c.repair(pair[0], pair[1])
			}
		}
	}
}
