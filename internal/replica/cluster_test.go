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

// Set is Write for a value that may be empty.
func (s *Store) Set(now time.Time, name, key string, value []byte) (*Entry, error) {
	return s.Write(now, name, key, append([]byte{}, value...))
}

func (s *Store) Delete(now time.Time, name, key string) (*Entry, error) {
	return s.Write(now, name, key, nil)
}

func (c *cluster) newStore(writer int) *Store {
	return &Store{Writer: uint64(writer + 1)}
}

func (c *cluster) clock(i int) time.Time { return c.now.Add(c.skew[i]) }

func (c *cluster) set(i int, key, value string) *Entry {
	c.t.Helper()
	e, err := c.stores[i].Set(c.clock(i), "m", key, []byte(value))
	if err != nil {
		c.t.Fatal(err)
	}
	return e
}

// spread hands an entry to all others, as far as it arrives.
func (c *cluster) spread(from int, e *Entry) {
	for to := range c.stores {
		if to != from {
			c.hand(from, to, e)
		}
	}
}

func (c *cluster) hand(from, to int, e *Entry) {
	c.t.Helper()
	if record := c.stores[from].AppendRecord(nil, e); !c.lost(record) {
		if err := c.stores[to].TakeRecords(c.clock(to), record); err != nil {
			c.t.Fatal(err)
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
	if c.stores[a].Differs(c.clock(a), c.stores[b].Digest(c.clock(b))) {
		c.repair(a, b)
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
	first := &c.stores[0].live
	return !slices.ContainsFunc(c.stores, func(s *Store) bool { return s.live.sum != first.sum || s.live.count != first.count })
}

func TestLostChangesAreFound(t *testing.T) {
	c := newCluster(t, 20)
	c.loss = 30
	for i := range 1000 {
		from := c.rnd.IntN(len(c.stores))
		key := fmt.Sprint(c.rnd.IntN(100))
		if c.rnd.IntN(4) == 0 {
			c.spread(from, c.delete(from, key))
			continue
		}
		c.spread(from, c.set(from, key, fmt.Sprint(i)))
	}
	c.settle(60)
	if c.stores[0].live.count != 100 {
		t.Errorf("%d entries, not 100", c.stores[0].live.count)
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
