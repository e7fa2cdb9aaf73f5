package sim

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// The oracle finds each broken promise. Otherwise runs without violations mean nothing.
func TestOracleFindsEveryBrokenPromise(t *testing.T) {
	for _, l := range selfTests {
		if !l.caught() {
			t.Errorf("%s is not found: %s", l.invariant, l.what)
		}
	}
}

// Among dishonest members only promises that they cannot break are checked.
func TestOracleChecksLessAmongDishonestMembers(t *testing.T) {
	for _, l := range selfTests {
		w := New(1, LAN)
		w.Grow(3)
		w.Run(10 * time.Second)
		w.oracle.distrust("the test wants it")
		w.current = w.nodes[0]
		l.show(w.oracle, w.nodes[0], w.nodes[1])
		w.current = nil
		for _, v := range w.Violations {
			if !slices.Contains([]string{"S10", "S13", "S21", "S22", "S23", "S26", "S29", "S30", "F29"}, v.Invariant) && !strings.Contains(l.what, "challenge") {
				t.Errorf("%s (%s): %v", l.invariant, l.what, v)
			}
		}
	}
}

func TestOracleChecksEverythingAgainAfterHealing(t *testing.T) {
	w := New(1, LAN)
	w.Grow(3)
	w.Run(10 * time.Second)
	forged, err := codec.Append(nil, 1400, packetFrom(w.nodes[1], w.nodes[0], swim.MessageGossip, newUpdate(ID{2, 5}, swim.Alive, 4)))
	if err != nil {
		t.Fatal(err)
	}
	if err := w.Node(0).Receive(forged); err != nil || w.oracle.honest {
		t.Errorf("forged packet: %v, honest: %v", err, w.oracle.honest)
	}
	w.Run(5 * time.Minute)
	w.oracle.trustAgain()
	w.Run(5 * time.Minute)
	for _, v := range w.Violations {
		t.Error(v)
	}
	if !w.oracle.honest {
		t.Error("the members never count as honest again")
	}
}

// Malformed packets do not change a core.
func TestGarbageChangesNothing(t *testing.T) {
	w := New(1, LAN)
	w.Grow(3)
	w.Run(10 * time.Second)
	for _, data := range [][]byte{nil, {0}, make([]byte, 100_000)} {
		if err := w.Node(0).Receive(data); err == nil {
			t.Errorf("%d bytes were taken for a packet", len(data))
		}
	}
	for _, v := range w.Violations {
		t.Error(v)
	}
	if !w.oracle.honest {
		t.Error("malformed packets made the members dishonest")
	}
}

// A run without joins or probes is invalid.
func TestRunWithoutActivityIsInvalid(t *testing.T) {
	p := Plan{Seed: 1, Profile: "lan", Nodes: 3, Form: 10 * time.Second, For: time.Minute}
	if r := p.Run(nil); r.Invalid != "" {
		t.Error(r.Invalid)
	}
	w := New(1, LAN)
	w.Partition(Nodes(0), Nodes(1), Nodes(2))
	w.Grow(3)
	w.Run(time.Minute)
	if w.oracle.invalid(0) == "" {
		t.Error("a run without joins is valid")
	}
	w.oracle.activity = activity{ups: 1}
	if w.oracle.invalid(0) == "" {
		t.Error("a run without probes is valid")
	}
	w.oracle.activity = activity{ups: 1, probes: 1000}
	if w.oracle.invalid(1) == "" || w.oracle.invalid(0) != "" {
		t.Error("a run without updates must be invalid exactly if it had faults")
	}
}

func TestCoveragePointsHaveUniqueNames(t *testing.T) {
	seen := map[string]bool{}
	for _, m := range CoveragePoints() {
		if m.Name == "" || m.Text == "" || seen[m.Name] {
			t.Errorf("%+v", m)
		}
		seen[m.Name] = true
	}
	if len(seen) < 50 || numPoints > maxPoints || len(CoveragePoints()) != numPoints {
		t.Errorf("%d points with a name, %d in all, counted %d", len(seen), len(CoveragePoints()), numPoints)
	}
}

// The checks do not change the run.
func TestUnwatchedRunIsTheSame(t *testing.T) {
	watched := eventful(3, LAN, 6, nil)
	unwatched := eventful(3, LAN, 6, func(w *World) { w.Watch = false })
	if watched.Hash() != unwatched.Hash() {
		t.Errorf("%x, then %x", watched.Hash(), unwatched.Hash())
	}
}
