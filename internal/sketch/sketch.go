// Package sketch finds the difference of two sets at a cost that follows from the
// difference, whatever the size of the sets ("Practical Rateless Set Reconciliation", 2024).
//
// An element is a symbol of 64 bits, usually a hash under a key that both sides know. One
// side makes a [Sketch] of its set and sends some cells. The other one makes a sketch of its
// own set under the same key, subtracts the cells that it got, and lets a [Peeler] find the
// symbols that only one of them has. If that fails, more cells help. About 1.4 cells are
// needed for each difference.
package sketch

import (
	"encoding/binary"
	"math"
	"math/bits"
	"slices"

	"github.com/selkie-go/selkie/internal/siphash"
)

// A Key is the key of the hashes in a sketch. Draw one for each exchange: nobody else knows
// it, so nobody can choose elements whose symbols collide. A sketch that is kept up to date
// would be cheaper for each exchange, but its key would have to be known to all.
type Key [2]uint64

// Symbol returns what stands for data in a sketch: its SipHash-2-4.
func (k Key) Symbol(data []byte) uint64 { return siphash.Key(k).Sum(data) }

// check returns a second hash of a symbol: SipHash-1-3 under another key. Cells
// of several symbols pass for those of one only if the checks, too, add up to
// that of the sum. That need only be improbable: the peer knows the key anyway.
func (k Key) check(symbol uint64) uint64 {
	return siphash.Key{^k[0], ^k[1]}.Short(symbol)
}

// CellSize is the length of a cell in a packet.
const CellSize = 8 + 4 + 1

// A Cell is the sum of some of the symbols of a set, or the difference of two
// such sums, in which what both sets have cancels out.
type Cell struct {
	sum   uint64 // of the symbols, by exclusive or
	check uint32 // of the lower halves of their checks, likewise
	// count is how many symbols, modulo 256, and negative if more were
	// subtracted. It only tells a single one from several, of which the check
	// has the last word.
	count int8
}

// Append appends the cell in [CellSize] bytes.
func (c Cell) Append(b []byte) []byte {
	b = binary.LittleEndian.AppendUint64(b, c.sum)
	b = binary.LittleEndian.AppendUint32(b, c.check)
	return append(b, byte(c.count))
}

// ParseCell returns the cell that Append wrote into the first [CellSize] bytes of b.
func ParseCell(b []byte) Cell {
	return Cell{binary.LittleEndian.Uint64(b), binary.LittleEndian.Uint32(b[8:]), int8(b[12])}
}

// put adds the sums of that many symbols.
func (c *Cell) put(sum, check uint64, count int8) {
	c.sum ^= sum
	c.check ^= uint32(check)
	c.count += count
}

// single reports whether a cell may hold one symbol alone.
func (c *Cell) single() bool { return c.count == 1 || c.count == -1 }

// A walk goes through the cells that a symbol is in: cell 0 and ever fewer of those
// that follow, cell i with probability 1/(1+i/2). About 1.4 d cells are enough to find
// d symbols. So who does not know d sends cells until they are enough.
type walk struct {
	at    uint64 // the cell
	state uint64 // of the random numbers to come; at cell 0 the symbol's check
}

// step goes on to the next cell.
func (w *walk) step() {
	// One word of state and two products are random enough (SplitMix64).
	w.state += 0x9e3779b97f4a7c15
	r := w.state
	r = (r ^ r>>30) * 0xbf58476d1ce4e5b9
	r = (r ^ r>>27) * 0x94d049bb133111eb
	w.at = after(w.at, r^r>>31)
}

// after returns the cell that follows cell i if chance is r, which is uniform.
//
// None of the cells from i+1 to n is next with probability (1-2/(i+3)) ...
// (1-2/(n+2)), which is (i+1)(i+2) / ((n+1)(n+2)). So the next one is the first
// n for which that is less than r/2^64: n+1 times n+2 exceeds q. All machines
// must agree on it, so the root, in floating point, is only a guess: right in 99
// of 100 cases, else too high, by more than it is rounded by.
func after(i, r uint64) uint64 {
	c := (i + 1) * (i + 2)
	if r>>2 <= c {
		return math.MaxUint64 // n is more than 2^30, behind the cells of all sketches
	}
	q, _ := bits.Div64(c, 0, r)
	n := uint64(int64(math.Sqrt(float64(int64(q))+0.25) - 0.49))
	for n*(n+1) > q {
		n--
	}
	return n
}

// A Sketch is the beginning of the endless row of cells of a set. It is linear:
// symbols may come in any order, and the difference of the sketches of two sets is
// the sketch of what they do not share.
type Sketch struct {
	Key   Key
	Cells []Cell // at most 2^30
}

// Reset makes a sketch of the empty set with that many cells. It uses the memory of the cells again.
func (s *Sketch) Reset(key Key, cells int) {
	s.Key = key
	s.Cells = slices.Grow(s.Cells[:0], cells)[:cells]
	clear(s.Cells)
}

// Add puts a symbol into its cells. It must not be in them yet: a symbol that is in a
// sketch twice cannot be found again.
func (s *Sketch) Add(symbol uint64) {
	check := s.Key.check(symbol)
	for w := (walk{state: check}); w.at < uint64(len(s.Cells)); w.step() {
		s.Cells[w.at].put(symbol, check, 1)
	}
}

// Subtract makes cells the difference to others of the same key and place, of
// which there are as many at least.
func Subtract(cells, others []Cell) {
	for i := range cells {
		c := &others[i]
		cells[i].put(c.sum, uint64(c.check), -c.count)
	}
}

// A Peeler finds the symbols of a difference. It keeps its memory, of a size
// that depends on the number of cells alone, from one to the next.
type Peeler struct {
	// Ours are the symbols that only the set has from which the other was subtracted,
	// Theirs those that only the other has. They are valid until the next Peel.
	Ours, Theirs []uint64

	key     Key
	cells   []Cell   // without what was found
	waiting []uint32 // the cells to look at, each once
	stages  []uint8  // of each cell, how far we are with it
}

const (
	peelIdle    = iota
	peelWaiting // it is to be looked at
	peelSpent   // a symbol was found in it, and it is empty for good
)

// Peel looks for the symbols of a difference of which there are the cells from 0
// on, and reports whether it found all: nothing is left in any cell. Else what
// it found is right, too, and more cells find more, unless the peer sent
// nonsense. The cells stay as they are.
//
// Symbols come from cells that hold a single one, which is then taken out of
// its other cells, whereupon more of them hold a single one. A cell yields one
// symbol at most, so that this ends however the cells came about.
func (p *Peeler) Peel(key Key, cells []Cell) bool {
	p.key, p.cells, p.waiting = key, append(p.cells[:0], cells...), p.waiting[:0]
	p.stages = slices.Grow(p.stages[:0], len(cells))[:len(cells)]
	clear(p.stages)
	p.Ours, p.Theirs = p.Ours[:0], p.Theirs[:0]
	for i := range p.cells {
		p.wait(uint64(i))
	}
	for last := len(p.waiting) - 1; last >= 0; last = len(p.waiting) - 1 {
		i := p.waiting[last]
		p.waiting = p.waiting[:last]
		p.stages[i] = peelIdle
		if !p.find(i) {
			return false
		}
	}
	// No cells tell nothing.
	return len(cells) > 0 && !slices.ContainsFunc(p.cells, func(c Cell) bool { return c != Cell{} })
}

// wait adds a cell to those to look at, if it may hold a single symbol.
func (p *Peeler) wait(i uint64) {
	if p.cells[i].single() && p.stages[i] == peelIdle {
		p.stages[i] = peelWaiting
		p.waiting = append(p.waiting, uint32(i))
	}
}

// find takes the symbol of a cell that holds a single one out of all cells. It
// reports false if the cells cannot be a difference.
func (p *Peeler) find(i uint32) bool {
	c := p.cells[i]
	check := p.key.check(c.sum)
	if !c.single() || c.check != uint32(check) {
		return true // several symbols, at least for now
	}
	if !p.remove(c, check) || p.cells[i] != (Cell{}) {
		return false // the symbol was found before, or does not belong here
	}
	p.stages[i] = peelSpent
	if c.count > 0 {
		p.Ours = append(p.Ours, c.sum)
	} else {
		p.Theirs = append(p.Theirs, c.sum)
	}
	return true
}

// remove takes a symbol out of its cells. It reports false if one of them is
// spent: whose symbol was found and taken out, and is all it ever held.
func (p *Peeler) remove(c Cell, check uint64) bool {
	for w := (walk{state: check}); w.at < uint64(len(p.cells)); w.step() {
		if p.stages[w.at] == peelSpent {
			return false
		}
		p.cells[w.at].put(c.sum, check, -c.count)
		p.wait(w.at)
	}
	return true
}
