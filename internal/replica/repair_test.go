package replica

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/long"
)

// repair runs a repair of a with b, and calls between after each answer.
func (c *cluster) repair(a, b int, between ...func()) *Repair {
	c.t.Helper()
	r := c.stores[a].NewRepair()
	for question := r.Next(c.clock(a)); question != nil; question = r.Next(c.clock(a)) {
		answer, err := c.stores[b].Answer(c.clock(b), question)
		if err = errors.Join(err, r.Handle(c.clock(a), answer)); err != nil {
			c.t.Fatal(err)
		}
		c.bytes += len(question) + len(answer)
		for _, f := range between {
			f()
		}
	}
	return r
}

func (c *cluster) delete(i int, key string) *Entry {
	c.t.Helper()
	e, err := c.stores[i].Delete(c.clock(i), "m", key)
	if err != nil {
		c.t.Fatal(err)
	}
	return e
}

// pass lets time pass, in which only some stores run.
func (c *cluster) pass(d time.Duration, running ...int) {
	c.now = c.now.Add(d)
	for _, i := range running {
		c.stores[i].Run(d)
		c.stores[i].Sweep(c.clock(i))
	}
}

func (c *cluster) merging(f MergeFunc) *cluster {
	for _, s := range c.stores {
		s.Merge = map[string]MergeFunc{"m": f}
	}
	return c
}

func TestOneRepairMakesTwoCopiesEqual(t *testing.T) {
	long.Only(t)
	for _, merge := range []MergeFunc{nil, union} {
		c := newCluster(t, 4).merging(merge)
		c.skew = []time.Duration{0, time.Second, -100 * time.Hour, 100 * time.Hour}
		for range 60 {
			for range c.rnd.IntN(100) {
				c.pass(time.Millisecond)
				if i, key := c.rnd.IntN(4), fmt.Sprint(c.rnd.IntN(700)); c.rnd.IntN(3) == 0 {
					c.delete(i, key)
				} else {
					c.set(i, key, string(rune('a'+c.rnd.IntN(26))))
				}
			}
			pair := c.rnd.Perm(4)
			c.repair(pair[0], pair[1])
			a, b := c.stores[pair[0]], c.stores[pair[1]]
			if a.tree.sum != b.tree.sum || fmt.Sprint(slices.Collect(a.Entries())) != fmt.Sprint(slices.Collect(b.Entries())) {
				t.Fatalf("stores %v differ after a repair", pair[:2])
			}
		}
	}
}

func TestRepairMissesNoKeyThatIsWrittenMeanwhile(t *testing.T) {
	c := newCluster(t, 2)
	rewrite := func() {
		c.pass(time.Minute)
		for i := range 3000 {
			c.set(0, fmt.Sprint(i), strings.Repeat("x", 200))
		}
	}
	rewrite()
	if c.repair(1, 0, rewrite); c.stores[1].Usage().Entries != 3000 {
		t.Errorf("copied %+v", c.stores[1].Usage())
	}
}

func TestCostOfARepairFollowsFromTheDifference(t *testing.T) {
	c := newCluster(t, 2)
	for i := range 20_000 {
		c.pass(time.Millisecond)
		c.set(0, fmt.Sprint(i), "some value")
	}
	c.repair(1, 0)
	for i := range 10 {
		c.set(i%2, fmt.Sprint(i), "another")
	}
	c.bytes = 0
	if c.repair(1, 0); !c.areEqual() || c.bytes > 6000 {
		t.Errorf("ten entries took %d bytes; equal: %v", c.bytes, c.areEqual())
	}
}

func TestLaterOfAMergedWriteAndADeletionWins(t *testing.T) {
	for _, asker := range []int{0, 1} {
		c := newCluster(t, 2).merging(union)
		c.set(0, "deleted later", "a")
		c.delete(1, "written later")
		c.pass(time.Second)
		c.delete(1, "deleted later")
		c.set(0, "written later", "b")
		c.repair(asker, 1-asker)
		for i := range c.stores {
			c.want(i, "deleted later", "")
			c.want(i, "written later", "b")
		}
	}
}

func TestMergedValueIsKeptUpToItsCeiling(t *testing.T) {
	long.Only(t)
	const word = 60_000
	c := newCluster(t, MaxMerged/word+1).merging(func(_ string, a, b []byte) []byte {
		words := slices.SortedFunc(slices.Chunk(slices.Concat(a, b), word), bytes.Compare)
		return slices.Concat(slices.CompactFunc(words, bytes.Equal)...)
	})
	s := c.stores[0]
	for i := range c.stores {
		c.set(i, "k", strings.Repeat(string(rune('a'+i)), word))
		r := c.repair(0, i)
		if size := len(s.Get("m", "k").Value); size != min(i+1, MaxMerged/word)*word || r.Refused != (i == MaxMerged/word) {
			t.Fatalf("%d bytes after %d writes; refused: %v", size, i+1, r.Refused)
		}
	}
	_, err := c.stores[1].Set(start, "m", "k", make([]byte, word))
	if !errors.Is(err, ErrTooBig) || !strings.Contains(err.Error(), "180000 bytes, at most 65536") || s.Usage().Oversized != 1 {
		t.Errorf("further growth: %v; %+v", err, s.Usage())
	}
}

func TestWrongClockSplitsNoCopies(t *testing.T) {
	c := newCluster(t, 2)
	c.skew[0] = 1000 * time.Hour
	c.set(0, "a", "early")
	c.repair(1, 0)
	c.want(1, "a", "early")
	c.set(1, "a", "late")
	c.set(1, "b", "x")
	c.repair(1, 0)
	c.want(0, "a", "late")
	if e := c.stores[1].Get("m", "b"); e.Stamp.Time != timeOf(start) {
		t.Errorf("the wrong clock has spread to %v", e)
	}
}

func FuzzRecords(f *testing.F) {
	filled := func() *Store {
		s := lone()
		s.Merge = map[string]MergeFunc{"merged": union}
		for i := range 2 * leafSize {
			s.Set(start, "m", fmt.Sprint(i), nil)
		}
		s.Set(start, "merged", "k", nil)
		s.Delete(start, "m", "0")
		return s
	}
	s, r := filled(), lone().NewRepair()
	for question := r.Next(start); question != nil; question = r.Next(start) {
		answer, _ := s.Answer(start, question)
		r.Handle(start, answer)
		f.Add(question)
		f.Add(answer)
	}
	f.Add(s.past.record())
	f.Add(s.AppendRecord(s.AppendRecord(Put(), s.Get("m", "0")), s.Get("merged", "k")))
	f.Fuzz(func(t *testing.T, b []byte) {
		s := filled()
		s.Answer(start, b)
		for asked := range askPut {
			r := Repair{store: s, asked: asked + 1, branches: []branch{{}}, wanted: make([]listed, 100)}
			r.Handle(start, b)
		}
		s.Load(start, b)
		again := lone()
		for record := range s.Records() {
			if err := again.Load(start, record); err != nil {
				t.Fatal(err)
			}
		}
		if again.Usage() != s.Usage() || again.tree.sum != s.tree.sum || again.live.sum != s.live.sum {
			t.Errorf("%+v is loaded as %+v", s.Usage(), again.Usage())
		}
	})
}

// repairInParts runs a repair of a with b that keeps several questions open, and takes their
// answers in a random order.
func (c *cluster) repairInParts(a, b, width int) {
	c.t.Helper()
	r := c.stores[a].NewRepair()
	var open []*Repair
	answers := make(map[*Repair][]byte)
	ask := func(asker *Repair) {
		answer, err := c.stores[b].Answer(c.clock(b), asker.Next(c.clock(a)))
		if err != nil {
			c.t.Fatal(err)
		}
		open = append(open, asker)
		answers[asker] = answer
		c.bytes += len(answer)
	}
	for len(open) > 0 || !r.IsAtEnd() {
		for len(open) < width {
			part := r.Split(width - len(open))
			if part == nil {
				break
			}
			ask(part)
		}
		if len(open) == 0 {
			ask(r)
		}
		i := c.rnd.IntN(len(open))
		asker := open[i]
		open = slices.Delete(open, i, i+1)
		if err := asker.Handle(c.clock(a), answers[asker]); err != nil {
			c.t.Fatal(err)
		}
		if asker != r {
			r.Join(asker)
		}
	}
	if r.Next(c.clock(a)) != nil {
		c.t.Error("the repair has a question after its end")
	}
}

func TestRepairInPartsMakesCopiesEqualAndFetchesEachEntryOnce(t *testing.T) {
	const keys, size = 1500, 3000
	c := newCluster(t, 2)
	for i := range keys {
		c.pass(time.Second)
		c.set(0, fmt.Sprint(i), strings.Repeat("x", size))
		if i%10 == 0 {
			c.pass(time.Second)
			c.set(1, fmt.Sprint(i), "later")
			c.set(1, fmt.Sprint("own ", i), "only here")
		}
	}
	c.bytes = 0
	c.repairInParts(1, 0, 8)
	if !c.areEqual() || c.bytes > keys*size*21/20 {
		t.Errorf("the answers had %d bytes; equal: %v", c.bytes, c.areEqual())
	}
}
