package swim

import (
	"encoding/binary"
	"fmt"

	"github.com/selkie-go/selkie/internal/sketch"
)

// A sync and a diff carry one payload besides the header and records:
//
//	sync := head u8 (0 first, 1 long) | from uvarint | key 16 bytes | cell+
//	cell := sum u64 | check u32 | count u8
//	diff := 0 | symbol u64 *          the records are those that the receiver lacks, the symbols of those that it should send
//	      | 1 | from uvarint          more cells, from that one on
//	      | 2                         there is too much: read my list
const (
	diffFound = 0
	diffMore  = 1
	diffList  = 2

	maxSyncBody = lenLength + 1 + lenFrom + 16 // besides the cells
	maxDiffBody = lenLength + 1                // besides the symbols
	lenFrom     = 2
)

// A syncBody is the payload of a sync or diff. Its slices are used again.
type syncBody struct {
	head    byte
	long    bool
	from    int
	key     sketch.Key
	cells   []sketch.Cell
	symbols []uint64
}

// parse reads the payload of a sync or diff. It reports false for what Append never
// writes.
func (s *syncBody) parse(m Message, body []byte) bool {
	r := wireReader{rest: body}
	*s = syncBody{cells: s.cells[:0], symbols: s.symbols[:0]}
	s.head = r.byte()
	switch {
	case m == MessageSync:
		s.long = s.head == 1
		s.from = int(r.uvarint(maxCells))
		s.key = sketch.Key{r.word(), r.word()}
		for len(r.rest) > 0 {
			s.cells = append(s.cells, r.cell())
		}
		return !r.failed && s.head <= 1 && len(s.cells) > 0 && s.from+len(s.cells) <= maxCells && (s.long || s.from == 0)
	case s.head == diffFound:
		for len(r.rest) > 0 {
			s.symbols = append(s.symbols, r.word())
		}
	case s.head == diffMore:
		s.from = int(r.uvarint(maxCells))
	}
	return !r.failed && len(r.rest) == 0 && s.head <= diffList
}

// String returns what the payload asks for.
func (s *syncBody) String() string {
	switch {
	case len(s.cells) > 0:
		return fmt.Sprintf("cells %d-%d", s.from, s.from+len(s.cells)-1)
	case s.head == diffMore:
		return fmt.Sprintf("wants cells from %d", s.from)
	case s.head == diffList:
		return "says: read my list"
	default:
		return fmt.Sprintf("wants %d records", len(s.symbols))
	}
}

func (r *wireReader) word() uint64 {
	if b := r.take(8); b != nil {
		return binary.LittleEndian.Uint64(b)
	}
	return 0
}

func (r *wireReader) cell() sketch.Cell {
	if b := r.take(sketch.CellSize); b != nil {
		return sketch.ParseCell(b)
	}
	return sketch.Cell{}
}

func appendCells(b []byte, key sketch.Key, from int, cells []sketch.Cell, long bool) []byte {
	head := byte(0)
	if long {
		head = 1
	}
	b = binary.AppendUvarint(append(b, head), uint64(from))
	b = binary.LittleEndian.AppendUint64(b, key[0])
	b = binary.LittleEndian.AppendUint64(b, key[1])
	for _, c := range cells {
		b = c.Append(b)
	}
	return b
}

// appendHead appends a diff that has no symbols.
func appendHead(b []byte, head byte, from int) []byte {
	if b = append(b, head); head == diffMore {
		b = binary.AppendUvarint(b, uint64(from))
	}
	return b
}

func appendSymbols(b []byte, symbols []uint64) []byte {
	b = append(b, diffFound)
	for _, s := range symbols {
		b = binary.LittleEndian.AppendUint64(b, s)
	}
	return b
}
