package replica

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/long"
)

// This file tests what only the gossip and the sketches of release 0.2 do.

// sketch carries an exchange of sketches between two stores.
func (c *cluster) sketch(a, b int) {
	c.t.Helper()
	type letter struct {
		from, to int
		item     []byte
	}
	var letters []letter
	if item := c.stores[a].Begin(c.clock(a), packet); item != nil {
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

// Ten of many entries are found for two kilobytes, and a thousand for little more than what they
// take.
func TestCostOfSketchesFollowsFromTheDifference(t *testing.T) {
	for _, test := range []struct{ all, differ, most int }{{1000, 10, 2000}, {100_000, 10, 2000}, {100_000, 1000, 250_000}} {
		if test.all > 1000 && !long.Enabled() {
			continue
		}
		c := newOlderCluster(t, 2)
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

// What was written while the clock was in 2036 is refused by all others, until the clock is right.
func TestClockOnceInTheFuture(t *testing.T) {
	c := newOlderCluster(t, 2)
	c.skew[0] = 10 * 365 * 24 * time.Hour
	change := c.stores[0].Gossip(c.set(0, "a", "early"))
	_, err := c.stores[1].Receive(c.now, change)
	if !errors.Is(err, ErrAhead) {
		t.Errorf("error %v, want %v", err, ErrAhead)
	}
	c.skew[0] = 0
	c.settle(10)
	c.want(1, "a", "early")
	c.spread(1, c.set(1, "a", "late"))
	c.want(0, "a", "late")
}

// A member that was alone gives nothing to others before it knows what was deleted.
func TestMemberThatWasAloneRevivesNothing(t *testing.T) {
	c := newOlderCluster(t, 2)
	c.spread(0, c.set(0, "a", "x"))
	c.compare(0, 1)
	c.now = c.now.Add(100 * time.Hour)
	answers, err := c.stores[0].Exchange(c.now, WantAll(), packet)
	if err != nil || len(answers) != 1 || answers[0][0] != itemSketch {
		t.Errorf("it answers with %x, %v", answers, err)
	}
}

func FuzzItems(f *testing.F) {
	s := &Store{Writer: 1, Random: func() uint64 { return 7 }}
	written, err := s.Set(start, "m", "key", []byte("value"))
	if err != nil {
		f.Fatal(err)
	}
	for e := range s.Entries() {
		f.Add(e.Append(nil))
		f.Add(appendWant(nil, []uint64{e.sum}))
	}
	f.Add(s.Gossip(written))
	f.Add(ownItem("other", 1, "name"))
	f.Add([]byte{itemWantMetadata, 0, 0, 0, 0, 0xff})
	f.Add(appendWant(nil, nil))
	f.Add(s.sketchOf(start, span{}, 4, packet))
	f.Add(s.sketchOf(start, span{2, 3}, 0, packet))
	f.Fuzz(func(t *testing.T, item []byte) {
		s := &Store{Writer: 1, Random: func() uint64 { return 7 }}
		for i := range 10 {
			if _, err := s.Set(start, "m", fmt.Sprint(i), []byte("value")); err != nil {
				t.Fatal(err)
			}
		}
		var names Metadata
		names.SetOwn("self", 1, "name")
		names.Expect("other", 1)
		defer s.Import(start, AppendItem(make([]byte, snapshotHead), item))
		before := s.index.sum
		_, err := s.Receive(start, item)
		answers, also := s.Exchange(start, item, packet)
		if err != nil && also != nil && s.index.sum != before {
			t.Errorf("refused, and changed something: %v, %v", err, also)
		}
		more, _ := names.Exchange(start, item, packet)
		for _, a := range append(answers, more...) {
			if len(a) > packet {
				t.Errorf("an answer of %d bytes", len(a))
			}
		}
	})
}

func TestFloodOfWantsIsLimited(t *testing.T) {
	long.Only(t)
	c := newOlderCluster(t, 1)
	for i := range MaxBurst {
		c.set(0, fmt.Sprint(i), "")
	}
	var err error
	for range sketchRate/MaxBurst + 1 {
		_, err = c.stores[0].Exchange(start, WantAll(), packet)
	}
	if all, also := c.stores[0].Exchange(start, WantAll(), MaxBytes); err != ErrRate || also != nil || len(all) != MaxBurst {
		t.Errorf("a datagram: %v; a stream: %d entries, %v", err, len(all), also)
	}
}
