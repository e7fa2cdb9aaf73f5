package swim

import (
	"math"
	"testing"
	"time"
)

// A tight codec is one whose format has little room for numbers.
type tight struct {
	Codec[who]
	limits Limits
}

func (t tight) Limits() Limits { return t.limits }

// newTight returns a core with such a codec, which knows b and c.
func newTight(t *testing.T, cfg Config, limits Limits) *testCore {
	c := newTestCore(t, cfg, "a", "b", "c")
	c.codec, c.limits = tight{c.codec, limits}, limits
	return c
}

// Rule 10.5.
func TestCodecSaysWhatItCanExpress(t *testing.T) {
	if got := LimitsOf(names); got != (Limits{Incarnation: math.MaxUint64, Number: math.MaxUint32}) || got != unlimited {
		t.Errorf("a codec that says nothing: %v", got)
	}
	want := Limits{Incarnation: 9, Number: 3, Unpadded: true}
	c, err := New[who, string](who{"a", 1}, Config{}, tight{names, want}, newRand(1))
	if err != nil {
		t.Fatal(err)
	}
	if c.limits != want {
		t.Errorf("the core keeps to %v, want %v", c.limits, want)
	}
}

// Rules 2.7 and 10.5: a member that would have to go beyond the highest incarnation
// renews.
func TestHighestIncarnationIsThatOfTheFormat(t *testing.T) {
	c := newTight(t, Config{}, Limits{Incarnation: 3, Number: 255})
	for want := Incarnation(1); want <= 3; want++ {
		if err := c.hear("b", gossip, claim("a", 1, Suspect, want-1, "b")); err != nil {
			t.Fatal(err)
		}
		if got := c.Self(); got.Incarnation != want || got.ID.life != 1 {
			t.Errorf("suspected at %d we are %v", want-1, got)
		}
	}
	if err := c.hear("b", gossip, claim("a", 1, Suspect, 3, "b")); err != nil {
		t.Fatal(err)
	}
	if got := c.Self(); got.Incarnation != 0 || got.ID.life != 2 {
		t.Errorf("suspected at the highest we are %v", got)
	}
	if err := c.know(claim("b", 1, Alive, 4)); err != ErrMalformed {
		t.Errorf("an incarnation that cannot be written: %v", err)
	}
}

// Rule 10.5: the numbers of probes begin anew, and an ack counts after that too.
func TestProbeNumbersBeginAnew(t *testing.T) {
	c := newTight(t, Config{MaxHealth: Off}, Limits{Incarnation: 9, Number: 3})
	seen := map[uint32]int{}
	for range 10 {
		c.run(c.timers.tasks[TimerProbe].due.Sub(c.now))
		seen[c.detector.probe.number]++
		if err := c.hear(c.detector.probe.target.name, Header[who]{Message: MessageAck, Number: c.detector.probe.number}); err != nil || !c.detector.probe.acked {
			t.Fatalf("ack #%d: %v", c.detector.probe.number, err)
		}
	}
	if len(seen) != 4 {
		t.Errorf("the numbers were %v", seen)
	}
}

// Rules 7.1 and 10.5: each ack of a leave counts, also if the numbers of its pings start
// again meanwhile.
func TestLeaveIsAckedAcrossTheLastNumber(t *testing.T) {
	c := newTight(t, Config{}, Limits{Incarnation: 9, Number: 3})
	c.detector.probe.number = 2
	if err := c.Leave(c.out); err != nil {
		t.Fatal(err)
	}
	c.run(300 * time.Millisecond) // #3, #0
	for number, want := range map[uint32]error{2: DropStaleAck, 1: DropStaleAck} {
		if err := c.hear("b", Header[who]{Message: MessageAck, Number: number}); err != want {
			t.Errorf("ack #%d: %v", number, err)
		}
	}
	for _, from := range []string{"b", "c"} {
		if err := c.hear(from, Header[who]{Message: MessageAck, Number: map[string]uint32{"b": 3, "c": 0}[from]}); err != nil {
			t.Errorf("ack from %s: %v", from, err)
		}
	}
	if c.self.phase != phaseLeft {
		t.Errorf("the phase is %v, number %d", c.self.phase, c.detector.probe.number)
	}
}

// T5: only in a format that has no padding is an announce answered by more than
// it sent.
func TestUnpaddedAnnounceIsAnsweredByAWholeFeed(t *testing.T) {
	for _, unpadded := range []bool{false, true} {
		c := newTight(t, Config{}, Limits{Incarnation: 9, Number: 3, Unpadded: unpadded})
		if err := c.hear("d", Header[who]{Message: MessageAnnounce}); err != nil && unpadded {
			t.Fatal(err)
		}
		fed := 0
		for _, d := range c.out.Packets {
			var p Packet[who]
			if c.codec.Parse(d.Data, &p) == nil && p.Header.Message == MessageFeed {
				fed = len(p.Updates)
			}
		}
		if want := map[bool]int{true: 2}[unpadded]; fed != want {
			t.Errorf("unpadded %v: the feed names %d", unpadded, fed)
		}
	}
}

func TestUpdateIsValidUpToTheLimits(t *testing.T) {
	c := newTight(t, Config{}, Limits{Incarnation: 3, Number: 255})
	for i, u := range []Update[who]{claim("b", 1, Down, 3, "c", "d", "e", "f"), claim("b", 1, numStates, 0), claim("b", 1, Alive, 4)} {
		c.wantThat(u.String(), u.isValid(&c.limits, &c.ids) == (i == 0))
	}
}
