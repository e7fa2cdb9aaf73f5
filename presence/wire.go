package presence

import (
	"encoding/binary"
	"errors"
	"net/netip"
)

// The first byte of a message says what it is. docs/internals/presence.md has the formats.
const (
	kindDelta      byte = 1
	kindFetch      byte = 2
	kindComparison byte = 3
	kindSightings  byte = 4
)

// The encoding adds at most this many bytes to a delta and to a change.
const (
	maxDeltaHead  = 1 + 8 + 4*binary.MaxVarintLen64
	maxChangeHead = 1 + 3
)

var errMalformed = errors.New("the message is malformed, or of a later release")

// A delta has the changes of a process between two versions. It is a broadcast, or a page that
// answers a fetch.
type delta struct {
	process        uint64
	after, through uint64
	latest         uint64 // The process has reached this version.
	size           int    // All entries of the process have this many bytes, as the limits count them.
	changes        []record
}

// answers reports whether d is a valid reply: it starts a full copy or continues at asked, and
// advances unless it is last.
func (d delta) answers(asked cursor) bool {
	isConnected := d.after == 0 || position{d.process, d.after} == asked.position
	return isConnected && (d.through > d.after || d.through == d.latest)
}

func (d delta) encode() []byte {
	b := appendPosition([]byte{kindDelta}, position{d.process, d.after})
	b = binary.AppendUvarint(b, d.through-d.after)
	b = binary.AppendUvarint(b, d.latest-d.through)
	b = binary.AppendUvarint(b, uint64(d.size))
	for _, c := range d.changes {
		b = appendShort(b, c.key)
		if c.value == nil {
			b = append(b, 0)
			continue
		}
		b = binary.AppendUvarint(b, uint64(len(c.value))+1)
		b = append(b, c.value...)
	}
	return b
}

func decodeDelta(b []byte) (delta, error) {
	r := newReader(b, kindDelta)
	start := r.position()
	d := delta{process: start.process, after: start.version}
	d.through = d.after + r.number()
	d.latest = d.through + r.number()
	d.size = int(min(r.number(), 1<<30))
	r.require(d.process != 0 && d.after <= d.through && d.through <= d.latest)
	for r.hasMore() {
		change := record{key: string(r.short())}
		length := r.number()
		r.require(length <= maxValue+1)
		if length > 0 {
			change.value = copyValue(r.take(length - 1))
		}
		d.changes = append(d.changes, change)
	}
	return d, r.end()
}

// A fetchRequest asks for a page of the changes after a cursor.
type fetchRequest struct {
	sender position
	cursor cursor
	limit  int // The page should have at most this many bytes.
}

func (q fetchRequest) encode() []byte {
	b := appendPosition([]byte{kindFetch}, q.sender)
	b = appendPosition(b, q.cursor.position)
	b = binary.AppendUvarint(b, q.cursor.copyStart)
	return binary.AppendUvarint(b, uint64(q.limit))
}

func decodeFetchRequest(b []byte) (fetchRequest, error) {
	r := newReader(b, kindFetch)
	q := fetchRequest{sender: r.position(), cursor: cursor{r.position(), r.number()}, limit: int(min(r.number(), largePage))}
	r.require(q.limit > 0)
	return q, r.end()
}

// A comparison asks a member which version it has of each member's entries, unless its digest
// equals the sender's.
type comparison struct {
	sender position
	digest uint64
}

func (c comparison) encode() []byte {
	return binary.BigEndian.AppendUint64(appendPosition([]byte{kindComparison}, c.sender), c.digest)
}

func decodeComparison(b []byte) (comparison, error) {
	r := newReader(b, kindComparison)
	c := comparison{sender: r.position(), digest: r.fixed()}
	return c, r.end()
}

// encodeSightings encodes sightings until the message has reached limit bytes.
func encodeSightings(known []sighting, limit int) []byte {
	b := []byte{kindSightings}
	for _, s := range known {
		if len(b) >= limit {
			break
		}
		addr, _ := s.addr.MarshalBinary() // It never fails.
		b = appendPosition(appendShort(b, string(addr)), s.position)
	}
	return b
}

func decodeSightings(b []byte) ([]sighting, error) {
	r := newReader(b, kindSightings)
	var known []sighting
	for r.hasMore() {
		var addr netip.AddrPort
		err := addr.UnmarshalBinary(r.short())
		r.require(err == nil)
		known = append(known, sighting{addr, r.position()})
	}
	return known, r.end()
}

func appendPosition(b []byte, at position) []byte {
	return binary.AppendUvarint(binary.BigEndian.AppendUint64(b, at.process), at.version)
}

// appendShort appends a text of at most 255 bytes.
func appendShort(b []byte, text string) []byte { return append(append(b, byte(len(text))), text...) }

// A reader takes the fields of a message. After an error it returns zero values.
type reader struct {
	rest      []byte
	hasFailed bool
}

func newReader(b []byte, kind byte) *reader {
	if len(b) == 0 || b[0] != kind {
		return &reader{hasFailed: true}
	}
	return &reader{rest: b[1:]}
}

func (r *reader) require(holds bool) {
	if !holds {
		r.rest = nil
		r.hasFailed = true
	}
}

func (r *reader) hasMore() bool { return len(r.rest) > 0 }

func (r *reader) end() error {
	if r.hasFailed || r.hasMore() {
		return errMalformed
	}
	return nil
}

func (r *reader) take(length uint64) []byte {
	r.require(length <= uint64(len(r.rest)))
	if r.hasFailed {
		return nil
	}
	field := r.rest[:length]
	r.rest = r.rest[length:]
	return field
}

func (r *reader) short() []byte {
	length := r.take(1)
	if r.hasFailed {
		return nil
	}
	return r.take(uint64(length[0]))
}

func (r *reader) fixed() uint64 {
	field := r.take(8)
	if r.hasFailed {
		return 0
	}
	return binary.BigEndian.Uint64(field)
}

func (r *reader) number() uint64 {
	value, length := binary.Uvarint(r.rest)
	r.require(length > 0)
	r.take(uint64(max(length, 0)))
	return value
}

func (r *reader) position() position { return position{r.fixed(), r.number()} }
