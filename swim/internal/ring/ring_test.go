package ring

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// places is where items of a ring are, kept in a slice.
type places []uint32

func (p places) Moved(item, place uint32) { p[item] = place }

func TestRingGrowsWithoutMovingItems(t *testing.T) {
	var r Ring
	where := make(places, 1000)
	for item := range uint32(1000) {
		where[item] = r.Push(item, nil) // nothing to tell that moves
	}
	for item, place := range where {
		if !r.Holds(uint32(item), place) {
			t.Fatalf("%d is not at %d", item, place)
		}
	}
}

func TestRingOfFewItemsStaysSmall(t *testing.T) {
	var r Ring
	where := make(places, 10)
	for item := range uint32(10) {
		where[item] = r.Push(item, where)
	}
	for i := range uint32(100_000) {
		item := i * 7 % 10
		r.Remove(where[item])
		where[item] = r.Push(item, where)
	}
	if len(r.items) > 64 {
		t.Errorf("%d places for 10 items", len(r.items))
	}
	var items []uint32
	r.Each(func(item uint32, sent int) { items = append(items, item) })
	slices.Sort(items)
	if want := []uint32{0, 1, 2, 3, 4, 5, 6, 7, 8, 9}; !slices.Equal(items, want) {
		t.Errorf("items %v", items)
	}
}

func TestRingForgetsAPlaceThatItLeft(t *testing.T) {
	var r Ring
	where := make(places, 1)
	where[0] = r.Push(0, where)
	out := r.Gather(1, 1, nil, hole)
	r.MarkSent(out, 0, func(int) bool { return true }, where)
	if r.Len() != 0 || r.Holds(0, where[0]) {
		t.Errorf("%d items, still at its place: %v", r.Len(), r.Holds(0, where[0]))
	}
}

// An item of the model was sent so often. The model is a list in the order of Gather.
type modelItem struct {
	item uint32
	sent int
}

func TestRingAgreesWithAList(t *testing.T) {
	for seed := range uint64(100) {
		rnd := rand.New(rand.NewPCG(seed, 0))
		var r Ring
		r.allocate()
		for sent := range r.bound {
			r.bound[sent] = 1<<32 - 100 // places wrap around
		}
		var model []modelItem
		where, limit := make(places, 1+rnd.IntN(1<<(seed%9))), []int{2, 6, MaxSent}[rnd.IntN(3)]
		for step := range 1000 {
			item := rnd.Uint32N(uint32(len(where)))
			at := slices.IndexFunc(model, func(m modelItem) bool { return m.item == item })
			if r.Holds(item, where[item]) != (at >= 0) || r.IsNew(item, where[item]) != (at >= 0 && model[at].sent == 0) {
				t.Fatalf("seed %d, step %d: wrong about item %d of %v", seed, step, item, model)
			}
			switch {
			case rnd.IntN(3) == 0 || step > 700:
				model = transmit(t, &r, where, model, limit-rnd.IntN(20)/19, item, rnd)
			case at < 0 && step%300 < 200:
				where[item], model = r.Push(item, where), append(model, modelItem{item, 0})
			case at >= 0:
				r.Remove(where[item])
				model = slices.Delete(model, at, at+1)
			}
			slices.SortStableFunc(model, func(a, b modelItem) int { return a.sent - b.sent })
			var got []modelItem
			r.Each(func(item uint32, sent int) { got = append(got, modelItem{item, sent}) })
			if t.Failed() || !slices.Equal(got, model) || r.Len() != len(model) || r.AnyNew() != (len(model) > 0 && model[0].sent == 0) {
				t.Fatalf("seed %d, step %d: %d items %v, want %v", seed, step, r.Len(), got, model)
			}
		}
	}
}

// transmit gathers some items, sends most of them, and does the same with the model.
func transmit(t *testing.T, r *Ring, where places, model []modelItem, limit int, skip uint32, rnd *rand.Rand) []modelItem {
	isDone := func(m modelItem) bool { return m.sent >= limit }
	most := rnd.IntN(8)
	var want []uint32
	var fits []bool
	var waiting, sent []modelItem
	for _, m := range slices.DeleteFunc(model, isDone) {
		if m.item != skip && len(want) < most {
			want, fits = append(want, m.item), append(fits, rnd.IntN(4) > 0)
			if fits[len(fits)-1] {
				sent = append(sent, modelItem{m.item, m.sent + 1})
				continue
			}
		}
		waiting = append(waiting, m)
	}
	got := r.Gather(limit, most, nil, skip)
	if !slices.Equal(got, want) || r.Len() != len(waiting)+len(sent) {
		t.Errorf("gathered %v of %d, want %v", got, r.Len(), want)
		return nil
	}
	if next := r.MarkSent(got, 0, func(i int) bool { return fits[i] }, where); next != len(got) || r.span()-r.count > max(r.span()/2, minRing) {
		t.Errorf("marked %d of %d; %d items take %d places", next, len(got), r.count, r.span())
	}
	return slices.DeleteFunc(append(waiting, sent...), isDone)
}

func TestRingIgnoresWhatLiesBehindItsEnd(t *testing.T) {
	var r Ring
	next := r.Push(1, nil) + 1 // its memory holds 0
	if r.Holds(0, next) || r.IsNew(0, next) {
		t.Error("item 0 was found")
	}
}

// The gathered items may go on with those of another ring.
func TestRingMarksOnlyItsOwnItems(t *testing.T) {
	var r Ring
	r.Push(1, nil)
	gathered := append(r.Gather(MaxSent, 9, nil, hole), 2)
	if next := r.MarkSent(gathered, 0, func(int) bool { return true }, nil); next != 1 {
		t.Errorf("the next ring begins at %d", next)
	}
}
