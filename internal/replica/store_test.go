package replica

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"
)

func (c *cluster) want(i int, key, value string) {
	c.t.Helper()
	if e := c.stores[i].entries["m"][key]; e == nil && value != "" || e != nil && string(e.Value) != value {
		c.t.Errorf("store %d has %s=%v, want %q", i, key, e, value)
	}
}

// The clock of the second writer is half a day behind.
func TestWriteAfterReadWins(t *testing.T) {
	c := newCluster(t, 2)
	c.skew[1] = -12 * time.Hour
	c.spread(0, c.set(0, "a", "first"))
	c.spread(1, c.set(1, "a", "second"))
	c.want(0, "a", "second")
	c.spread(1, c.delete(1, "a"))
	c.want(0, "a", "")
	c.spread(0, c.set(0, "a", "third"))
	c.want(1, "a", "third")
}

// Members that write at the same moment agree, whatever arrives first.
func TestSimultaneousWritesEndEqual(t *testing.T) {
	c := newCluster(t, 3)
	var changes []*Entry
	for i := range c.stores {
		changes = append(changes, c.set(i, "a", fmt.Sprint("of ", i)))
	}
	for i := range changes {
		c.spread(i, changes[i])
	}
	for i := range c.stores {
		c.want(i, "a", "of 2")
	}
}

func TestMemberThatWasAloneTakesTheOthersWord(t *testing.T) {
	c := newCluster(t, 3)
	c.spread(0, c.set(0, "deleted", "x"))
	c.spread(0, c.set(0, "kept", "x"))
	c.settle(1)
	for i := range c.stores {
		c.compare(i, (i+1)%3) // they have met
	}
	c.hand(0, 1, c.delete(0, "deleted"))
	for range 100 { // the third one is alone, and writes
		c.pass(time.Hour, 0, 1, 2)
		c.compare(0, 1)
		c.compare(1, 0)
	}
	c.set(2, "new", "x")
	c.settle(20)
	for i := range c.stores {
		c.want(i, "deleted", "")
		c.want(i, "kept", "x")
		c.want(i, "new", "x")
	}
	if n := c.stores[0].live.count; n != 2 {
		t.Errorf("%d entries: the deletion is not forgotten", n)
	}
}

// A newcomer does not know what was deleted before it came, so nobody takes its word.
func TestNewcomerMakesNobodyForget(t *testing.T) {
	c := newCluster(t, 2)
	c.spread(0, c.set(0, "a", "x"))
	c.settle(1)
	c.compare(0, 1)
	c.now = c.now.Add(200 * time.Hour)
	c.stores[1] = c.newStore(1)
	c.set(1, "b", "x")
	c.settle(10)
	for i := range c.stores {
		c.want(i, "a", "x")
		c.want(i, "b", "x")
	}
}

// union merges sets of letters.
func union(_ string, a, b []byte) []byte {
	var all []byte
	for letter := range byte(128) {
		if bytes.IndexByte(a, letter) >= 0 || bytes.IndexByte(b, letter) >= 0 {
			all = append(all, letter)
		}
	}
	return all
}

func TestMergeFunctionKeepsBothWrites(t *testing.T) {
	c := newCluster(t, 8)
	for _, s := range c.stores {
		s.Merge = map[string]MergeFunc{"m": union}
	}
	for i := range c.stores {
		c.set(i, "a", string(rune('a'+i)))
	}
	c.settle(20)
	c.want(0, "a", "abcdefgh")
	c.spread(0, c.delete(0, "a"))
	c.spread(1, c.set(1, "a", "z"))
	c.settle(20)
	c.want(0, "a", "z")
}

// Of the values of a function that is of no use, the greater one counts.
func TestBadMergeFunctionIsContained(t *testing.T) {
	for name, f := range map[string]MergeFunc{
		"panics":          func(string, []byte, []byte) []byte { panic("no") },
		"is not the same": func(_ string, a, _ []byte) []byte { return a },
		"grows":           func(_ string, a, b []byte) []byte { return bytes.Join([][]byte{a, b}, nil) },
		"returns nothing": func(string, []byte, []byte) []byte { return nil },
	} {
		c := newCluster(t, 2)
		c.merging(f)
		c.set(0, "a", "1")
		c.set(1, "a", "2")
		c.settle(10)
		c.want(0, "a", "2")
		if c.stores[0].Stats.BadMerges+c.stores[1].Stats.BadMerges == 0 {
			t.Errorf("a function that %s is not counted", name)
		}
	}
}

func TestLimits(t *testing.T) {
	s := newCluster(t, 1).stores[0]
	long, large := strings.Repeat("x", MaxName+1), make([]byte, MaxValue+1)
	for _, test := range []struct {
		name, key string
		value     []byte
	}{{long, "", nil}, {"", long, nil}, {"", "", large}} {
		if _, err := s.Set(start, test.name, test.key, test.value); !errors.Is(err, ErrTooBig) {
			t.Errorf("error %v, want %v", err, ErrTooBig)
		}
	}
	var err error
	for i := 0; err == nil; i++ {
		_, err = s.Set(start, "m", fmt.Sprint(i), large[:MaxValue])
	}
	if !errors.Is(err, ErrFull) || s.Usage().Bytes > MaxBytes || s.Usage().Bytes < MaxBytes-2*MaxValue {
		t.Errorf("error %v at %d bytes, want %v at %d", err, s.Usage().Bytes, ErrFull, MaxBytes)
	}
	if _, err := s.Set(start, "m", "0", []byte("less")); err != nil {
		t.Errorf("a smaller value finds no room: %v", err)
	}
	for i := 0; err == nil || errors.Is(err, ErrFull); i++ {
		_, err = s.Set(start, "m", "0", fmt.Append(nil, i))
	}
	if !errors.Is(err, ErrRate) {
		t.Errorf("error %v, want %v", err, ErrRate)
	}
	if _, err := s.Set(start.Add(time.Second), "m", "0", nil); err != nil {
		t.Errorf("a second later: %v", err)
	}
}

// A member that floods gets as far as the ceiling, and nobody else's entry is lost.
func TestFloodEndsAtTheCeiling(t *testing.T) {
	c := newCluster(t, 2)
	c.spread(0, c.set(0, "a", "x"))
	s, value := c.stores[1], make([]byte, MaxValue)
	for i := range uint64(Ceiling / MaxValue) {
		s.take(start, &Entry{Map: "m", Key: fmt.Sprint("flood ", i), Value: value, Stamp: Stamp{timeOf(start), 9}, sum: i, place: mix(i, 0, 0)})
	}
	if used := s.Usage().Bytes; s.Stats.Refused == 0 || used > Ceiling || used < Ceiling-2*MaxValue {
		t.Errorf("%d bytes were taken, and %d entries refused", used, s.Stats.Refused)
	}
	c.want(1, "a", "x")
	c.set(1, "a", "y")
	if _, err := s.Set(start, "m", "b", nil); !errors.Is(err, ErrFull) {
		t.Errorf("the maps grow further: %v", err)
	}
	if _, err := s.Delete(start, "m", "flood 0"); err != nil {
		t.Errorf("the flood cannot be deleted: %v", err)
	}
}
