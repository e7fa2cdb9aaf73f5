package sealed

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

func TestSourcesFindTheOldestSessionOfTheLargestAddress(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 2))
	var c sources[int]
	c.build(slices.Values([]*session[int]{}))
	var model [6][]*session[int] // by address, the oldest first
	for step := range 5000 {
		addr := rnd.IntN(len(model))
		if i := rnd.IntN(4); i >= len(model[addr]) {
			model[addr] = append(model[addr], &session[int]{})
			c.add(addr, model[addr][len(model[addr])-1])
		} else if s := model[addr][i]; rnd.IntN(3) > 0 {
			model[addr] = slices.Delete(model[addr], i, i+1)
			c.remove(s)
		} else {
			model[addr] = append(slices.Delete(model[addr], i, i+1), s)
			c.heard(s)
		}
		most, used := 0, 0
		for _, sessions := range model {
			most, used = max(most, len(sessions)), used+min(len(sessions), 1)
		}
		if c.Len() != used {
			t.Fatalf("step %d: %d addresses, want %d", step, c.Len(), used)
		}
		if most < 2 {
			continue
		}
		if got := c.largest(addr); got.size() != most || got.oldest() != model[got.addr][0] || (got.addr == addr) != (len(model[addr]) == most) {
			t.Fatalf("step %d: %+v is not the largest of %v", step, got, model)
		}
	}
}

func TestSessionThatWasSilentLongestIsDisplaced(t *testing.T) {
	for silence, newCookies := range map[int64]bool{2 * int64(cookieLife): true, 2*int64(cookieLife) + 1: false} {
		busy, quiet, b := newPeer(t, alice, 1), newPeer(t, alice, 2), newPeer(t, bob, 1)
		for _, from := range []*peer{busy, quiet, busy} {
			meet(t, start, from, b)
		}
		before := b.cookies.now
		if b.displace(start+silence, carol); b.sessions[busy.session] == nil || b.sessions[quiet.session] != nil {
			t.Error("the wrong session is left")
		}
		if got := b.cookies.now != before; got != newCookies {
			t.Errorf("after %d ns there are new cookies: %v", silence, got)
		}
	}
}

func TestSweepWaitsForTheSilenceAndItsInterval(t *testing.T) {
	b := newPeer(t, bob, 1, func(c *Config[byte]) { c.MaxSessions = 1 })
	meet(t, start, newPeer(t, alice, 1), b)
	for _, after := range []time.Duration{0, sweepEvery - 1, sweepEvery} {
		if got := b.sweep(start + int64(sweepSilence+after)); got != (after == sweepEvery) {
			t.Errorf("%v after the silence there is room: %v", after, got)
		}
	}
}
