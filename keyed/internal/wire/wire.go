// Package wire writes and reads the fields of the messages of package keyed.
package wire

import (
	"encoding/binary"
	"errors"
)

// A Buffer is a message that is being written. Each method appends one field.
type Buffer []byte

// Number appends a number, in fewer bytes if it is small.
func (b Buffer) Number(n uint64) Buffer { return binary.AppendUvarint(b, n) }

// Count appends a length or an index, which is not negative.
func (b Buffer) Count(n int) Buffer { return b.Number(uint64(n)) }

// Signed appends a number that may be negative.
func (b Buffer) Signed(n int64) Buffer { return binary.AppendVarint(b, n) }

// Flag appends a truth value.
func (b Buffer) Flag(isSet bool) Buffer {
	if isSet {
		return append(b, 1)
	}
	return append(b, 0)
}

// Bytes appends bytes with their length.
func (b Buffer) Bytes(content []byte) Buffer { return append(b.Count(len(content)), content...) }

// Text appends a string with its length.
func (b Buffer) Text(text string) Buffer { return append(b.Count(len(text)), text...) }

// ErrMalformed means that a message is cut off, or has a field beyond its limit.
var ErrMalformed = errors.New("keyed: a message is malformed")

// A Reader reads the fields of a message. After the first error, all fields are zero.
type Reader struct {
	rest        []byte
	isMalformed bool
}

// NewReader returns a reader of a message.
func NewReader(message []byte) Reader { return Reader{rest: message} }

// Fail marks the message as malformed.
func (r *Reader) Fail() {
	r.rest = nil
	r.isMalformed = true
}

// Err returns [ErrMalformed] if a field was missing or invalid.
func (r *Reader) Err() error {
	if r.isMalformed {
		return ErrMalformed
	}
	return nil
}

// HasMore reports whether any bytes are left.
func (r *Reader) HasMore() bool { return len(r.rest) > 0 }

// Rest reads all bytes that are left. They are a part of the message.
func (r *Reader) Rest() []byte {
	rest := r.rest
	r.rest = nil
	return rest
}

// Number reads what [Buffer.Number] has written.
func (r *Reader) Number() uint64 {
	n, size := binary.Uvarint(r.rest)
	if size <= 0 {
		r.Fail()
		return 0
	}
	r.rest = r.rest[size:]
	return n
}

// Below reads a number that must be less than a limit.
func (r *Reader) Below(limit int) int {
	n := r.Number()
	if n >= uint64(limit) {
		r.Fail()
		return 0
	}
	return int(n)
}

// Count reads the length of a list whose elements each take at least one of the remaining bytes.
func (r *Reader) Count() int { return r.Below(max(len(r.rest), 1)) }

// Signed reads what [Buffer.Signed] has written.
func (r *Reader) Signed() int64 {
	n, size := binary.Varint(r.rest)
	if size <= 0 {
		r.Fail()
		return 0
	}
	r.rest = r.rest[size:]
	return n
}

// Flag reads what [Buffer.Flag] has written.
func (r *Reader) Flag() bool { return r.Below(2) == 1 }

// Bytes reads what [Buffer.Bytes] or [Buffer.Text] has written. The result is a part of the message.
func (r *Reader) Bytes() []byte {
	size := r.Number()
	if size > uint64(len(r.rest)) {
		r.Fail()
		return nil
	}
	content := r.rest[:size:size]
	r.rest = r.rest[size:]
	return content
}

// Text is Bytes for a string.
func (r *Reader) Text() string { return string(r.Bytes()) }
