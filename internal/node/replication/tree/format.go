package tree

import (
	"encoding/binary"
	"errors"

	"github.com/selkie-go/selkie/internal/replica"
)

// A call hands over at most one batch, and asks for the reports on it and on earlier ones:
//
//	question  count u8 | number u64 … | [first u64 | last u64 | sum u64 | a list of parcels]
//	answer    1 if the member is overloaded, else 0 | a list with a report for each number
//	report    state u8 | if it is done: [count u32 | (position u64 | parcel u16) … | position u64 …]
//
// The kind of the call, and not the question, says whether the arc lies within a zone. The last
// number identifies the batch. A report has the gaps, and then all members of the arc if their sum
// differs.

var errMalformed = errors.New("malformed relay call")

const (
	maxAsked   = 255 // A question asks about at most this many batches.
	maxParcels = 1 << 10
	arcSize    = 3 * 8
	gapSize    = 8 + 2
)

type question struct {
	numbers []uint64
	arc     arc
	parcels [][]byte // A call that only asks for reports has no parcels.
}

func (q question) append(b []byte) []byte {
	b = append(b, byte(len(q.numbers)))
	for _, number := range q.numbers {
		b = binary.BigEndian.AppendUint64(b, number)
	}
	if len(q.parcels) > 0 {
		b = q.arc.sum.append(q.arc.last.append(q.arc.first.append(b)))
	}
	for _, parcel := range q.parcels {
		b = replica.AppendItem(b, parcel)
	}
	return b
}

func (p position) append(b []byte) []byte { return binary.BigEndian.AppendUint64(b, uint64(p)) }

func readPosition(b []byte) position { return position(binary.BigEndian.Uint64(b)) }

// readQuestion reads a question. Its parcels point into b.
func readQuestion(b []byte) (q question, err error) {
	if len(b) == 0 || b[0] == 0 || len(b) < 1+8*int(b[0]) {
		return q, errMalformed
	}
	q.numbers = make([]uint64, b[0])
	b = b[1:]
	for i := range q.numbers {
		q.numbers[i] = binary.BigEndian.Uint64(b)
		b = b[8:]
	}
	if len(b) == 0 {
		return q, nil
	}
	if len(b) <= arcSize {
		return q, errMalformed
	}
	q.arc = arc{readPosition(b), readPosition(b[8:]), readPosition(b[16:]), false}
	for parcel := range replica.Items(b[arcSize:]) {
		if len(parcel) == 0 || len(q.parcels) == maxParcels {
			return q, errMalformed
		}
		q.parcels = append(q.parcels, parcel)
	}
	return q, nil
}

// A batchReport says what has become of a batch.
type batchReport struct {
	state   state
	gaps    []gap
	members []position // The list is nil if the caller knows the same members.
}

type state uint8

const (
	pending state = iota
	done
	unknown
)

// A gap says that a member may lack a parcel of a batch.
type gap struct {
	member position
	parcel uint16 // This is the parcel's index in the batch, or allParcels.
}

const allParcels = 1<<16 - 1

func (r batchReport) bytes() []byte {
	b := []byte{byte(r.state)}
	if len(r.gaps)+len(r.members) > 0 {
		b = binary.BigEndian.AppendUint32(b, uint32(len(r.gaps)))
	}
	for _, g := range r.gaps {
		b = binary.BigEndian.AppendUint16(g.member.append(b), g.parcel)
	}
	for _, member := range r.members {
		b = member.append(b)
	}
	return b
}

func readReport(b []byte) (r batchReport, ok bool) {
	if len(b) == 0 || state(b[0]) > unknown {
		return r, false
	}
	r.state = state(b[0])
	b = b[1:]
	if len(b) < 4 {
		return r, len(b) == 0
	}
	count := binary.BigEndian.Uint32(b)
	for b = b[4:]; count > 0 && len(b) >= gapSize; b = b[gapSize:] {
		count--
		r.gaps = append(r.gaps, gap{readPosition(b), binary.BigEndian.Uint16(b[8:])})
	}
	for ; len(b) >= 8; b = b[8:] {
		r.members = append(r.members, readPosition(b))
	}
	return r, count == 0 && len(b) == 0
}

// readAnswer reads an answer that must have exactly count reports.
func readAnswer(b []byte, count int) (reports []batchReport, isOverloaded bool, err error) {
	if len(b) == 0 {
		return nil, false, errMalformed
	}
	for item := range replica.Items(b[1:]) {
		r, ok := readReport(item)
		if !ok || len(reports) == count {
			return nil, false, errMalformed
		}
		reports = append(reports, r)
	}
	if len(reports) < count {
		return nil, false, errMalformed
	}
	return reports, b[0]&1 != 0, nil
}
