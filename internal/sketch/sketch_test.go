package sketch

import (
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"math"
	"math/big"
	"math/rand/v2"
	"slices"
	"testing"
	"unsafe"

	"github.com/selkie-go/selkie/internal/dev/long"
)

// testKey is the key of the vectors of SipHash: the bytes 0 to 15.
var testKey = Key{0x0706050403020100, 0x0f0e0d0c0b0a0908}

func newRand(seed uint64) *rand.Rand { return rand.New(rand.NewPCG(seed, seed)) }

func newSketch(n int) *Sketch {
	return &Sketch{Key: testKey, Cells: make([]Cell, n)}
}

func sketchOf(n int, symbols []uint64) *Sketch {
	s := newSketch(n)
	for _, symbol := range symbols {
		s.Add(symbol)
	}
	return s
}

// differenceOf returns the sketch of what is in the one set and not in the other.
func differenceOf(n int, ours, theirs []uint64) *Sketch {
	s := sketchOf(n, ours)
	Subtract(s.Cells, sketchOf(n, theirs).Cells)
	return s
}

func drawSymbols(rnd *rand.Rand, n int) []uint64 {
	symbols := make([]uint64, n)
	for i := range symbols {
		symbols[i] = rnd.Uint64()
	}
	return symbols
}

func sameSymbols(a, b []uint64) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}

func TestSketchCellTakes16Bytes(t *testing.T) {
	if size := unsafe.Sizeof(Cell{}); size != 16 && math.MaxInt > math.MaxInt8 {
		t.Errorf("a cell takes %d bytes", size)
	}
}

// The vectors that Aumasson and Bernstein publish: that of their paper, which
// is the one of 15 bytes, those before it, so that there is every number of
// bytes after the last word, and some longer ones.
func TestSymbolsAreSipHash24(t *testing.T) {
	vectors := []uint64{
		0x726fdb47dd0e0e31, 0x74f839c593dc67fd, 0x0d6c8009d9a94f5a, 0x85676696d7fb7e2d,
		0xcf2794e0277187b7, 0x18765564cd99a68d, 0xcbc9466e58fee3ce, 0xab0200f58b01d137,
		0x93f5f5799a932462, 0x9e0082df0ba9e4b0, 0x7a5dbbc594ddb9f3, 0xf4b32f46226bada7,
		0x751e8fbc860ee5fb, 0x14ea5627c0843d90, 0xf723ca908e7af2ee, 0xa129ca6149be45e5,
	}
	data := make([]byte, 64)
	for i := range data {
		data[i] = byte(i)
	}
	for n, want := range vectors {
		if got := testKey.Symbol(data[:n]); got != want {
			t.Errorf("%d bytes: %#x, want %#x", n, got, want)
		}
	}
	for n, want := range map[int]uint64{61: 0x9f626da15c9625f3, 62: 0xe51b38608ef25f57, 63: 0x958a324ceb064572} {
		if got := testKey.Symbol(data[:n]); got != want {
			t.Errorf("%d bytes: %#x, want %#x", n, got, want)
		}
	}
}

func TestChecksDependOnKeyAndSymbol(t *testing.T) {
	seen := make(map[uint64]bool)
	for bit := range 64 {
		seen[testKey.check(1<<bit)] = true
		seen[Key{1 << bit, 0}.check(0)] = true
		seen[Key{0, 1 << bit}.check(0)] = true
	}
	if len(seen) != 3*64 {
		t.Errorf("%d different checks of %d", len(seen), 3*64)
	}
	var word [8]byte
	if testKey.check(0) == testKey.Symbol(word[:]) {
		t.Error("the check of a symbol is the symbol of a symbol")
	}
}

// TestNextCellIsTheOneOfTheLaw compares with the law itself, in numbers of any
// length: the first n whose (n+1)(n+2) exceeds (i+1)(i+2) times 2^64/r.
func TestNextCellIsTheOneOfTheLaw(t *testing.T) {
	product := func(factors ...uint64) *big.Int {
		p := big.NewInt(1)
		for _, f := range factors {
			p.Mul(p, new(big.Int).SetUint64(f))
		}
		return p
	}
	check := func(i, r uint64) {
		n := after(i, r)
		if n <= i {
			t.Fatalf("after(%d, %#x) is %d", i, r, n)
		}
		enough := product(i+1, i+2)
		enough.Lsh(enough, 64)
		switch {
		case n == math.MaxUint64:
			if product(1<<30, 1<<30+1, r).Cmp(enough) > 0 {
				t.Fatalf("after(%d, %#x) is nowhere", i, r)
			}
		case product(n+1, n+2, r).Cmp(enough) <= 0:
			t.Fatalf("after(%d, %#x) is %d, which is too low", i, r, n)
		case product(n, n+1, r).Cmp(enough) > 0:
			t.Fatalf("after(%d, %#x) is %d, which is too high", i, r, n)
		}
	}
	rnd := newRand(1)
	for range 5000 {
		i, r := rnd.Uint64()>>(33+rnd.IntN(31)), rnd.Uint64()>>rnd.IntN(64)
		check(i, r)
		// Where the product is met exactly, or nearly, a guess would show.
		m := i + 1 + rnd.Uint64N(1000)
		edge := product(i+1, i+2)
		edge.Div(edge.Lsh(edge, 64), product(m+1, m+2))
		for _, r := range []uint64{edge.Uint64() - 1, edge.Uint64(), edge.Uint64() + 1} {
			check(i, r)
		}
	}
	for _, i := range []uint64{0, 1, 2, 1<<16 - 1, 1 << 16, 1<<31 - 2, 1<<31 - 1} {
		for _, r := range []uint64{0, 1, 2, 3, 7, 8, 9, 1 << 32, 1<<62 - 1, 1 << 62, 1 << 63, math.MaxUint64 - 1, math.MaxUint64} {
			check(i, r)
		}
	}
}

// A symbol is in cell i with probability 2/(i+2).
func TestSymbolsAreInCellsAsOftenAsTheLawSays(t *testing.T) {
	const symbols, n = 20_000, 200
	in := make([]float64, n)
	for _, symbol := range drawSymbols(newRand(1), symbols) {
		for w := (walk{state: testKey.check(symbol)}); w.at < n; w.step() {
			in[w.at]++
		}
	}
	if in[0] != symbols {
		t.Errorf("cell 0 has %v of %d symbols", in[0], symbols)
	}
	for i := 1; i < n; i++ {
		p := 2 / float64(i+2)
		want, sigma := symbols*p, math.Sqrt(symbols*p*(1-p))
		if got := in[i]; math.Abs(got-want) > 4*sigma {
			t.Errorf("cell %d has %v symbols, want %.0f±%.0f", i, got, want, sigma)
		}
	}
}

// All members must draw the same cells, whatever machine they run on. A second
// program, in numbers of any length and no floating point, said which.
func TestSketchesAreTheSameEverywhere(t *testing.T) {
	s := newSketch(3000)
	for i := range uint64(500) {
		s.Add(s.Key.Symbol(binary.LittleEndian.AppendUint64(nil, i)))
	}
	h := fnv.New64a()
	for _, c := range s.Cells {
		text := c.Append(nil)
		if _, err := h.Write(text); err != nil || len(text) != CellSize || ParseCell(text) != c {
			t.Fatalf("%+v is written as %x", c, text)
		}
	}
	if got, want := h.Sum64(), uint64(0x395cc1510898716); got != want {
		t.Errorf("the sketch is %#x, want %#x", got, want)
	}
	var cells []uint64
	for w := (walk{state: s.Key.check(0)}); w.at < 1<<20; w.step() {
		cells = append(cells, w.at)
	}
	if want := []uint64{
		0, 1, 2, 3, 13, 15, 21, 50, 129, 146, 300, 382, 1510, 13001, 14479, 14792, 34406, 66984, 106735, 110227, 122230,
		129106, 239686, 523098, 621883,
	}; !slices.Equal(cells, want) {
		t.Errorf("symbol 0 with check %#x is in cells %v, want %v", s.Key.check(0), cells, want)
	}
}

func TestSketchIsLinear(t *testing.T) {
	rnd := newRand(1)
	common, ours, theirs := drawSymbols(rnd, 5000), drawSymbols(rnd, 20), drawSymbols(rnd, 30)
	a, b := slices.Concat(common, ours), slices.Concat(theirs, common)
	s := sketchOf(90, a)
	rnd.Shuffle(len(a), func(i, j int) { a[i], a[j] = a[j], a[i] })
	if !slices.Equal(s.Cells, sketchOf(90, a).Cells) {
		t.Error("the order of symbols changes cells")
	}
	if got, want := differenceOf(90, a, b), differenceOf(90, ours, theirs); !slices.Equal(got.Cells, want.Cells) {
		t.Error("what is common changes cells of the difference")
	}
	if got := differenceOf(90, a, a); !slices.Equal(got.Cells, make([]Cell, 90)) {
		t.Error("a set differs from itself")
	}
	if got := sketchOf(200, a).Cells[:90]; !slices.Equal(got, s.Cells) {
		t.Error("the beginning of a sketch depends on its end")
	}
}

func TestPeelFindsExactlyTheDifference(t *testing.T) {
	var p Peeler
	rnd := newRand(1)
	for _, n := range []int{0, 1, 10, 1000, 20_000} {
		common := drawSymbols(rnd, n)
		for _, d := range []int{0, 1, 2, 7, 45, 200} {
			for _, k := range []int{0, d / 3, d} {
				ours, theirs := drawSymbols(rnd, k), drawSymbols(rnd, d-k)
				diff := differenceOf(3*d+20, slices.Concat(common, ours), slices.Concat(common, theirs))
				before := slices.Clone(diff.Cells)
				if !p.Peel(diff.Key, diff.Cells) || !sameSymbols(p.Ours, ours) || !sameSymbols(p.Theirs, theirs) {
					t.Errorf("%d symbols in common: found %d and %d differences, want %d and %d", n, len(p.Ours), len(p.Theirs), k, d-k)
				}
				if !slices.Equal(diff.Cells, before) {
					t.Error("peel changed the cells")
				}
			}
		}
	}
}

// cellsNeeded returns how many cells suffice to find all differences. Those
// that do without more cells do with them, so that halving finds the fewest.
func cellsNeeded(p *Peeler, diff *Sketch) int {
	low, high := 0, len(diff.Cells) // too few, and enough
	for low+1 < high {
		if n := (low + high) / 2; p.Peel(diff.Key, diff.Cells[:n]) {
			high = n
		} else {
			low = n
		}
	}
	return high
}

func TestMoreCellsFindMore(t *testing.T) {
	var p Peeler
	rnd := newRand(1)
	for range 100 {
		d := rnd.IntN(30)
		ours, theirs := drawSymbols(rnd, d), drawSymbols(rnd, rnd.IntN(30))
		diff := differenceOf(200, ours, theirs)
		enough, found := cellsNeeded(&p, diff), 0
		for n := range len(diff.Cells) {
			if ok := p.Peel(diff.Key, diff.Cells[:n]); ok != (n >= enough) {
				t.Fatalf("%d cells: %t, but %d are enough", n, ok, enough)
			}
			if now := len(p.Ours) + len(p.Theirs); now < found {
				t.Fatalf("%d cells: %d found, fewer than %d", n, now, found)
			} else {
				found = now
			}
			for _, symbol := range p.Ours {
				if !slices.Contains(ours, symbol) {
					t.Fatalf("%d cells: found %#x, which is not ours", n, symbol)
				}
			}
			for _, symbol := range p.Theirs {
				if !slices.Contains(theirs, symbol) {
					t.Fatalf("%d cells: found %#x, which is not theirs", n, symbol)
				}
			}
		}
	}
}

// The paper has 1.35 cells a difference for very many, and up to 1.72 for few.
// Linearity, checked above, is why symbols in common need not be here.
func TestFewCellsSuffice(t *testing.T) {
	var p Peeler
	for _, test := range []struct {
		d, draws int
		mean     float64
	}{
		{1, 100, 1}, {2, 4000, 3.2}, {5, 3000, 8.8}, {10, 2000, 17.4}, {20, 800, 33}, {50, 300, 76}, {100, 150, 146},
		{300, 100, 423}, {1000, 50, 1378},
	} {
		if test.d > 100 && !long.Enabled() {
			break
		}
		t.Run(fmt.Sprintf("d=%d", test.d), func(t *testing.T) {
			rnd, sum := newRand(1), 0
			for range test.draws {
				ours := rnd.IntN(test.d + 1)
				diff := differenceOf(4*test.d+100, drawSymbols(rnd, ours), drawSymbols(rnd, test.d-ours))
				sum += cellsNeeded(&p, diff)
			}
			mean := float64(sum) / float64(test.draws)
			t.Logf("%.2f cells", mean)
			if mean > 1.05*test.mean {
				t.Errorf("%.2f cells on average, want %.1f", mean, test.mean)
			}
		})
	}
}

func TestNoCellsTellNothing(t *testing.T) {
	var p Peeler
	if p.Peel(testKey, nil) {
		t.Error("peel of no cells knows that there is no difference")
	}
	if !p.Peel(testKey, make([]Cell, 1)) {
		t.Error("peel of an empty cell does not know that there is no difference")
	}
}

func TestPeelRefusesWhatIsNoDifference(t *testing.T) {
	var p Peeler
	const n = 50
	symbol := drawSymbols(newRand(1), 1)[0]
	honest := sketchOf(n, []uint64{symbol})
	alone := Cell{symbol, uint32(honest.Key.check(symbol)), 1}
	in := func(i int) bool { return honest.Cells[i].count == 1 }
	for name, spoil := range map[string]func(cells []Cell){
		"one cell lacks the symbol": func(cells []Cell) {
			cells[0] = Cell{}
		},
		"a cell too many has the symbol": func(cells []Cell) {
			cells[slices.IndexFunc(cells, func(c Cell) bool { return c.count == 0 })] = alone
		},
		"the symbol is ours and theirs": func(cells []Cell) {
			cells[0].count = -1
		},
		"only a cell where it does not belong": func(cells []Cell) {
			for i := range cells {
				if in(i) {
					cells[i] = Cell{}
				} else {
					cells[i] = alone
				}
			}
		},
		"twice": func(cells []Cell) {
			for i := range cells {
				cells[i].put(cells[i].sum, uint64(cells[i].check), cells[i].count)
			}
		},
		"another check": func(cells []Cell) {
			for i := range cells {
				if in(i) {
					cells[i].check++
				}
			}
		},
	} {
		cells := slices.Clone(honest.Cells)
		if spoil(cells); p.Peel(honest.Key, cells) {
			t.Errorf("%s: taken for a difference of %v and %v", name, p.Ours, p.Theirs)
		}
	}
	if !p.Peel(honest.Key, honest.Cells) {
		t.Error("the honest cells are refused")
	}
}

func TestPeelEndsWhateverTheCells(t *testing.T) {
	var p Peeler
	rnd := newRand(1)
	alone := func(symbol uint64, count int8) Cell {
		return Cell{symbol, uint32(testKey.check(symbol)), count}
	}
	for name, fill := range map[string]func(i int) Cell{
		"random":              func(int) Cell { return Cell{rnd.Uint64(), rnd.Uint32(), int8(rnd.Uint32())} },
		"random, count 1":     func(int) Cell { return Cell{rnd.Uint64(), rnd.Uint32(), 1} },
		"all bits":            func(int) Cell { return Cell{math.MaxUint64, math.MaxUint32, -1} },
		"most of all":         func(int) Cell { return alone(1, math.MaxInt8) },
		"least of all":        func(int) Cell { return alone(1, math.MinInt8) },
		"one symbol":          func(int) Cell { return alone(1, 1) },
		"one symbol, by turn": func(i int) Cell { return alone(1, int8(i%2*2-1)) },
		"each its own":        func(i int) Cell { return alone(uint64(i), 1) },
		"few symbols":         func(int) Cell { return alone(rnd.Uint64N(5), int8(rnd.IntN(3)-1)) },
	} {
		for _, n := range []int{1, 2, 80, 3000} {
			cells := make([]Cell, n)
			for i := range cells {
				cells[i] = fill(i)
			}
			p.Peel(testKey, cells)
			if found := len(p.Ours) + len(p.Theirs); found > n {
				t.Errorf("%s: found %d symbols in %d cells", name, found, n)
			}
		}
	}
}

func TestSketchDoesNotAllocate(t *testing.T) {
	var p Peeler
	symbols := drawSymbols(newRand(1), 45)
	s, empty := newSketch(100), newSketch(100)
	data := make([]byte, 30)
	if n := testing.AllocsPerRun(100, func() {
		clear(s.Cells)
		data[0]++
		s.Add(s.Key.Symbol(data))
		for _, symbol := range symbols {
			s.Add(symbol)
		}
		Subtract(s.Cells, empty.Cells)
		p.Peel(s.Key, s.Cells)
	}); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

// A fuzzSketch makes cells of a text, four bytes a step: what to do, where, and
// with which of few symbols, so that there are cells that only nearly fit.
func fuzzSketch(text []byte) *Sketch {
	s := newSketch(0)
	if len(text) == 0 {
		return s
	}
	s.Cells = make([]Cell, text[0])
	for step := range slices.Chunk(text[1:], 4) {
		if len(step) < 4 || len(s.Cells) == 0 {
			break
		}
		c, symbol := &s.Cells[int(step[1])%len(s.Cells)], uint64(step[2])
		switch step[0] % 6 {
		case 0:
			s.Add(symbol)
		case 1:
			theirs := newSketch(len(s.Cells))
			theirs.Add(symbol)
			Subtract(s.Cells, theirs.Cells)
		case 2:
			c.put(symbol, s.Key.check(symbol), int8(step[3]))
		case 3:
			c.sum ^= symbol << (step[3] % 64)
		case 4:
			c.check ^= uint32(symbol) << (step[3] % 32)
		case 5:
			c.count += int8(symbol) << (step[3] % 8)
		}
	}
	return s
}

func FuzzPeel(f *testing.F) {
	f.Add([]byte{})
	f.Add([]byte{80})
	f.Add([]byte{20, 0, 0, 1, 0, 0, 0, 2, 0, 1, 0, 3, 0})              // two symbols against one
	f.Add([]byte{20, 0, 0, 1, 0, 2, 0, 1, 255})                        // one lacks in cell 0
	f.Add([]byte{9, 2, 3, 1, 1, 2, 4, 1, 255, 5, 0, 1, 31})            // in few cells
	f.Add([]byte{3, 3, 0, 255, 0, 4, 1, 255, 56, 5, 2, 1, 31})         // garbage
	f.Add([]byte{5, 2, 0, 1, 1, 2, 1, 1, 1, 2, 2, 1, 255, 2, 3, 1, 1}) // one symbol everywhere
	f.Fuzz(func(t *testing.T, text []byte) {
		var p Peeler
		s := fuzzSketch(text)
		before := slices.Clone(s.Cells)
		ok := p.Peel(s.Key, s.Cells)
		if !slices.Equal(s.Cells, before) {
			t.Fatal("peel changed the cells")
		}
		all := slices.Sorted(slices.Values(slices.Concat(p.Ours, p.Theirs)))
		if len(all) > len(s.Cells) || len(slices.Compact(all)) != len(p.Ours)+len(p.Theirs) {
			t.Fatalf("found %x and %x in %d cells", p.Ours, p.Theirs, len(s.Cells))
		}
		if again := differenceOf(len(s.Cells), p.Ours, p.Theirs); ok && !slices.Equal(again.Cells, s.Cells) {
			t.Fatalf("these are not the cells of %x and %x", p.Ours, p.Theirs)
		}
	})
}
