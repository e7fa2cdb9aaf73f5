package sealed

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestSourcesFindTheOldestSessionOfTheLargestAddress(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 2))
	c := sources[int]{of: map[int]*source[int]{}}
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
		if got := c.largest(addr); got.size != most || got.oldest != model[got.addr][0] || (got.addr == addr) != (len(model[addr]) == most) {
			t.Fatalf("step %d: %+v is not the largest of %v", step, got, model)
		}
	}
}
