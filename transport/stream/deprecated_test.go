package stream

import "testing"

func TestPerSourceLimitsTheStrangersOfOneAddress(t *testing.T) {
	g := newTestGate(10)
	g.limits.PerSource = 2
	_, first := enter(t, g, "2001:db8::1")
	_, second := enter(t, g, "2001:db8::1")
	if third := (&visitor{from: "2001:db8::1"}); g.enter(third) != nil || !third.closed {
		t.Error("a third connection was let in")
	}
	enter(t, g, "2001:db8::2")
	first.trust()
	second.leave()
	enter(t, g, "2001:db8::1")
	enter(t, g, "2001:db8::1")
	if want := (Stats{Accepted: 5, Refused: 1, RefusedSource: 1}); g.stats != want {
		t.Errorf("counted %+v, want %+v", g.stats, want)
	}
}
