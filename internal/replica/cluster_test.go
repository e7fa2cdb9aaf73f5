package replica

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// start is when the tests begin.
var start = time.Date(2026, 6, 1, 12, 0, 0, 0, time.UTC)

const packet = 1200 // bytes

// A cluster is stores that exchange items over a network without a delay.
type cluster struct {
	t      *testing.T
	now    time.Time
	stores []*Store
	skew   []time.Duration // of the clocks
	rnd    *rand.Rand
	loss   int // of 100 items
	bytes  int // that were sent, with 60 for each item
}

func newCluster(t *testing.T, size int) *cluster {
	c := &cluster{t: t, now: start, rnd: rand.New(rand.NewPCG(1, uint64(size))), skew: make([]time.Duration, size)}
	for i := range size {
		c.stores = append(c.stores, c.newStore(i))
	}
	return c
}

func (c *cluster) newStore(writer int) *Store {
	return &Store{Writer: uint64(writer + 1), Random: c.rnd.Uint64}
}

func (c *cluster) clock(i int) time.Time { return c.now.Add(c.skew[i]) }

func (c *cluster) set(i int, key, value string) []byte {
	c.t.Helper()
	change, err := c.stores[i].Set(c.clock(i), "m", key, []byte(value))
	if err != nil {
		c.t.Fatal(err)
	}
	return change
}

// spread hands a change to all others, as far as it arrives.
func (c *cluster) spread(from int, change []byte) {
	for i, s := range c.stores {
		if i != from && change != nil && !c.lost(change) {
			if _, _, _, err := s.Receive(c.clock(i), change, false); err != nil {
				c.t.Fatal(err)
			}
		}
	}
}

func (c *cluster) lost(item []byte) bool {
	c.bytes += len(item) + 60
	return c.rnd.IntN(100) < c.loss
}

// compare lets one store compare with another, and carries all that follows.
func (c *cluster) compare(a, b int) {
	c.t.Helper()
	type letter struct {
		from, to int
		item     []byte
	}
	var letters []letter
	if item := c.stores[a].Compare(c.clock(a), c.stores[b].Digest(c.clock(b)), packet); item != nil {
		letters = append(letters, letter{a, b, item})
	}
	for count := 0; len(letters) > 0; count++ {
		l := letters[0]
		letters = letters[1:]
		if len(l.item) > packet || count > 100_000 {
			c.t.Fatalf("letter %d has %d bytes", count, len(l.item))
		}
		if c.lost(l.item) {
			continue
		}
		answers, err := c.stores[l.to].Exchange(c.clock(l.to), l.item, packet)
		if err != nil {
			c.t.Fatal(err)
		}
		for _, item := range answers {
			letters = append(letters, letter{l.to, l.from, item})
		}
	}
}

// settle lets each store compare with a random one in each second, until all are equal.
func (c *cluster) settle(most int) {
	c.t.Helper()
	for range most {
		if c.areEqual() {
			return
		}
		c.now = c.now.Add(time.Second)
		for i := range c.stores {
			if j := c.rnd.IntN(len(c.stores)); i != j {
				c.compare(i, j)
			}
		}
	}
	if !c.areEqual() {
		c.t.Fatalf("not equal after %d seconds", most)
	}
}

func (c *cluster) areEqual() bool {
	first := &c.stores[0].index
	return !slices.ContainsFunc(c.stores, func(s *Store) bool { return s.index.sum != first.sum || s.index.count != first.count })
}

func TestLostChangesAreFound(t *testing.T) {
	c := newCluster(t, 20)
	c.loss = 30
	for i := range 1000 {
		from := c.rnd.IntN(len(c.stores))
		key := fmt.Sprint(c.rnd.IntN(100))
		if c.rnd.IntN(4) == 0 {
			change, err := c.stores[from].Delete(c.now, "m", key)
			if err != nil {
				t.Fatal(err)
			}
			c.spread(from, change)
			continue
		}
		c.spread(from, c.set(from, key, fmt.Sprint(i)))
	}
	c.settle(60)
	if c.stores[0].index.count != 100 {
		t.Errorf("%d entries, not 100", c.stores[0].index.count)
	}
}

func TestNewcomerGetsEverything(t *testing.T) {
	c := newCluster(t, 2)
	for i := range 5000 {
		c.set(0, fmt.Sprint("key ", i), "some value")
	}
	c.settle(10)
	if most := 3 * c.stores[0].Usage().Bytes; c.bytes > most {
		t.Errorf("%d bytes, at most %d are allowed", c.bytes, most)
	}
}

// Ten of many entries are found for two kilobytes, and a thousand for little more than what they take.
func TestCostFollowsFromTheDifference(t *testing.T) {
	for _, test := range []struct{ all, differ, most int }{{1000, 10, 2000}, {100_000, 10, 2000}, {100_000, 1000, 250_000}} {
		c := newCluster(t, 2)
		for i := range test.all {
			e := &Entry{Map: "m", Key: fmt.Sprint(i), Value: []byte("some value"), Stamp: Stamp{timeOf(start), 9}}
			e.sign()
			for _, s := range c.stores {
				s.put(start, e)
			}
		}
		for i := range test.differ {
			c.set(i%2, fmt.Sprint("new ", i), "some value")
		}
		c.settle(10)
		if c.bytes > test.most {
			t.Errorf("%d of %d differ: %d bytes, at most %d are allowed", test.differ, test.all, c.bytes, test.most)
		}
	}
}
