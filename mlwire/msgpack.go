package mlwire

import (
	"encoding/binary"
	"io"
	"math"
	"slices"
)

// appendRaw appends a string in the raw type from before msgpack 5.
func appendRaw[T string | []byte](b []byte, s T) []byte {
	switch n := len(s); {
	case n < 32:
		b = append(b, 0xa0|byte(n))
	case n <= math.MaxUint16:
		b = binary.BigEndian.AppendUint16(append(b, 0xda), uint16(n))
	default:
		b = binary.BigEndian.AppendUint32(append(b, 0xdb), uint32(n))
	}
	return append(b, s...)
}

func appendUnsigned(b []byte, n uint32) []byte {
	switch {
	case n <= math.MaxInt8:
		return append(b, byte(n))
	case n <= math.MaxUint8:
		return append(b, 0xcc, byte(n))
	case n <= math.MaxUint16:
		return binary.BigEndian.AppendUint16(append(b, 0xcd), uint16(n))
	}
	return binary.BigEndian.AppendUint32(append(b, 0xce), n)
}

// appendSigned appends a number that is not negative, in a signed type.
func appendSigned(b []byte, n int) []byte {
	switch {
	case n <= math.MaxInt8:
		return append(b, byte(n))
	case n <= math.MaxInt16:
		return binary.BigEndian.AppendUint16(append(b, 0xd1), uint16(n))
	}
	return binary.BigEndian.AppendUint32(append(b, 0xd2), uint32(n))
}

// A field is a key of a map, and a pointer to its value.
type field struct {
	name  string
	value any
}

// appendMap appends fewer than 16 fields.
func appendMap(b []byte, fields []field) []byte {
	b = append(b, 0x80|byte(len(fields)))
	for _, f := range fields {
		b = appendValue(appendRaw(b, f.name), f.value)
	}
	return b
}

func appendValue(b []byte, value any) []byte {
	switch v := value.(type) {
	case *string:
		return appendRaw(b, *v)
	case *uint16:
		return appendUnsigned(b, uint32(*v))
	case *uint32:
		return appendUnsigned(b, *v)
	case *int:
		return appendSigned(b, *v)
	case *bool:
		if *v {
			return append(b, 0xc3)
		}
		return append(b, 0xc2)
	case *[]byte:
		if *v != nil {
			return appendRaw(b, *v)
		}
	}
	return append(b, 0xc0)
}

// A reader reads from memory, and then from a stream if it has one. After an error it returns zeros.
type reader struct {
	rest []byte
	more io.Reader
	err  error
}

func (r *reader) fail(err error) {
	if r.err == nil {
		r.err = err
	}
}

// peek returns the next n bytes, which stay valid. Memory grows only with the bytes that arrive.
func (r *reader) peek(n uint64) []byte {
	for r.err == nil && uint64(len(r.rest)) < n {
		if r.more == nil {
			r.fail(ErrMalformed)
			break
		}
		if len(r.rest) == cap(r.rest) {
			r.rest = slices.Grow(r.rest, max(len(r.rest), 4096))
		}
		got, err := io.ReadAtLeast(r.more, r.rest[len(r.rest):cap(r.rest)], 1)
		r.rest, r.err = r.rest[:len(r.rest)+got], err
	}
	if r.err != nil {
		return nil
	}
	return r.rest[:n:n]
}

// take is peek, and goes on behind the bytes.
func (r *reader) take(n uint64) []byte {
	b := r.peek(n)
	r.rest = r.rest[len(b):]
	return b
}

// fixed reads a big-endian number of some bytes.
func (r *reader) fixed(size uint64) (n uint64) {
	for _, b := range r.take(size) {
		n = n<<8 | uint64(b)
	}
	return n
}

// A family is a group of msgpack types that are read alike.
type family uint8

const (
	isNil    family = iota
	isBool          // n is 0 or 1
	isNumber        // n is the value
	isRaw           // n bytes follow
	isArray         // n values follow
	isMap           // n pairs follow
	isOther         // negative, float or extension: n bytes follow
)

// head reads the type of the next value.
func (r *reader) head() (f family, n uint64) {
	switch t := r.fixed(1); {
	case t < 0x80:
		return isNumber, t
	case t < 0x90:
		return isMap, t & 15
	case t < 0xa0:
		return isArray, t & 15
	case t < 0xc0:
		return isRaw, t & 31
	case t == 0xc0:
		return isNil, 0
	case t == 0xc1:
		r.fail(ErrMalformed)
	case t < 0xc4:
		return isBool, t & 1
	case t < 0xc7:
		return isRaw, r.fixed(1 << (t - 0xc4))
	case t < 0xca:
		return isOther, 1 + r.fixed(1<<(t-0xc7))
	case t < 0xcc:
		return isOther, 4 << (t - 0xca)
	case t < 0xd0:
		return isNumber, r.fixed(1 << (t - 0xcc))
	case t < 0xd4:
		size := uint64(1) << (t - 0xd0)
		if n = r.fixed(size); n>>(8*size-1) == 0 {
			return isNumber, n
		}
	case t < 0xd9:
		return isOther, 1 + 1<<(t-0xd4)
	case t < 0xdc:
		return isRaw, r.fixed(1 << (t - 0xd9))
	case t < 0xde:
		return isArray, r.fixed(2 << (t - 0xdc))
	case t < 0xe0:
		return isMap, r.fixed(2 << (t - 0xde))
	}
	return isOther, 0
}

func (r *reader) number(most uint64) uint64 {
	f, n := r.head()
	if f != isNumber && f != isNil || n > most {
		r.fail(ErrMalformed)
		return 0
	}
	return n
}

func (r *reader) bytes() (b []byte) {
	switch f, n := r.head(); f {
	case isNil:
	case isRaw:
		b = r.take(n)
	case isArray:
		for ; n > 0 && r.err == nil; n-- {
			b = append(b, byte(r.number(math.MaxUint8)))
		}
	default:
		r.fail(ErrMalformed)
	}
	return b
}

func (r *reader) skip(depth int) {
	f, n := r.head()
	if f == isMap {
		f, n = isArray, 2*n
	}
	switch {
	case depth > maxDepth:
		r.fail(ErrTooBig)
	case f == isRaw || f == isOther:
		r.take(n)
	case f == isArray:
		for ; n > 0 && r.err == nil; n-- {
			r.skip(depth + 1)
		}
	}
}

// value reads into a pointer. Without one it skips a value.
func (r *reader) value(into any) {
	switch v := into.(type) {
	case *string:
		*v = string(r.bytes())
	case *[]byte:
		*v = r.bytes()
	case *uint16:
		*v = uint16(r.number(math.MaxUint16))
	case *uint32:
		*v = uint32(r.number(math.MaxUint32))
	case *int:
		*v = int(r.number(math.MaxInt32))
	case *bool:
		f, n := r.head()
		if *v = n == 1; f > isNumber || n > 1 {
			r.fail(ErrMalformed)
		}
	default:
		r.skip(0)
	}
}

// fields reads a map, and skips unknown keys. An array will do if it has the values of inOrder.
func (r *reader) fields(known []field, inOrder ...any) {
	switch f, n := r.head(); {
	case f == isMap || f == isNil:
		for ; n > 0 && r.err == nil; n-- {
			r.value(valueOf(known, r.bytes()))
		}
	case f == isArray && n == uint64(len(inOrder)):
		for _, into := range inOrder {
			r.value(into)
		}
	default:
		r.fail(ErrMalformed)
	}
}

func valueOf(fields []field, name []byte) any {
	for _, f := range fields {
		if f.name == string(name) {
			return f.value
		}
	}
	return nil
}
