package heap

import (
	"math/rand/v2"
	"slices"
	"testing"
	"unsafe"
)

func TestHeapEntryTakes24Bytes(t *testing.T) {
	if size := unsafe.Sizeof(Entry[int64]{}); size != 24 {
		t.Errorf("an entry takes %d bytes", size)
	}
}

func TestHeapHandsOutByInstantThenRank(t *testing.T) {
	for seed := range uint64(200) {
		rnd := rand.New(rand.NewPCG(seed, 0))
		var h Heap[int64]
		var model []Entry[int64]
		for step := range 500 {
			if rnd.IntN(5) < 3 {
				// Few instants, so that many are equal; the rank is unique.
				e := Entry[int64]{int64(rnd.IntN(20) - 10), uint64(rnd.IntN(3))<<56 | uint64(step), rnd.Uint32()}
				h.Push(e.At, e.Rank, e.Ref)
				at, _ := slices.BinarySearchFunc(model, e, func(a, b Entry[int64]) int {
					if a.before(b) {
						return -1
					}
					return 1
				})
				model = slices.Insert(model, at, e)
			} else if top, ok := h.Top(); ok != (len(model) > 0) {
				t.Fatalf("step %d: top says %v with %d entries", step, ok, len(model))
			} else if ok {
				if popped := h.Pop(); popped != top || popped != model[0] {
					t.Fatalf("step %d: top %v, popped %v, want %v", step, top, popped, model[0])
				}
				model = model[1:]
			}
			if h.Len() != len(model) {
				t.Fatalf("step %d: %d entries, want %d", step, h.Len(), len(model))
			}
		}
	}
}

func TestHeapCloneIsIndependent(t *testing.T) {
	var h Heap[int64]
	for i := range 10 {
		h.Push(int64(10-i), 0, uint32(i))
	}
	c := h.Clone()
	for h.Len() > 0 {
		h.Pop()
	}
	h.Push(-1, 0, 99)
	for want := range int64(10) {
		if e := c.Pop(); e.At != want+1 {
			t.Fatalf("the clone handed out %v, want instant %d", e, want+1)
		}
	}
}

func TestHeapInSteadyStateAllocatesNothing(t *testing.T) {
	var h Heap[int64]
	for i := range 1000 {
		h.Push(int64(i), 0, uint32(i))
	}
	if n := testing.AllocsPerRun(100, func() {
		e := h.Pop()
		h.Push(e.At+1000, 0, e.Ref)
	}); n != 0 {
		t.Errorf("%v allocations", n)
	}
}
