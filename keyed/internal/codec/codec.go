// Package codec turns the values, requests and answers of a table into bytes.
//
// [Check] refuses the types, and [Encode] the values, that [Decode] would not return as they were.
// A type's own methods are trusted to undo each other.
package codec

import (
	"encoding"
	"encoding/binary"
	"math"
	"reflect"

	"github.com/selkie-go/selkie/keyed/internal/wire"
)

// Encode returns bytes that may be those of the value. Its type must have passed [Check].
func Encode[T any](value T) ([]byte, error) {
	switch v := any(&value).(type) {
	case *string:
		return []byte(*v), nil
	case *[]byte:
		return *v, nil
	case *bool:
		return wire.Buffer(nil).Flag(*v), nil
	case *int:
		return wire.Buffer(nil).Signed(int64(*v)), nil
	case *int64:
		return wire.Buffer(nil).Signed(*v), nil
	case *uint64:
		return wire.Buffer(nil).Number(*v), nil
	case *float64:
		return binary.BigEndian.AppendUint64(nil, math.Float64bits(*v)), nil
	}
	copied := value // Only the copy moves to the heap, so the types above need no allocation for it.
	return encodeOther(&copied)
}

// Decode returns a value that may keep the bytes.
func Decode[T any](encoded []byte) (value T, err error) {
	r := wire.NewReader(encoded)
	switch v := any(&value).(type) {
	case *string:
		*v = string(encoded)
	case *[]byte:
		*v = encoded
	case *bool:
		*v = r.Flag()
	case *int:
		*v = int(r.Signed())
	case *int64:
		*v = r.Signed()
	case *uint64:
		*v = r.Number()
	case *float64:
		if len(encoded) != 8 {
			return value, wire.ErrMalformed
		}
		*v = math.Float64frombits(binary.BigEndian.Uint64(encoded))
	default:
		target := new(T)
		err = decodeOther(encoded, target)
		return *target, err
	}
	return value, r.Err()
}

// A binaryValue is a pointer to a value that has an encoding of its own.
type binaryValue interface {
	encoding.BinaryMarshaler
	encoding.BinaryUnmarshaler
}

// encodeOther encodes what a pointer points to.
func encodeOther(pointer any) ([]byte, error) {
	if v, isBinary := pointer.(binaryValue); isBinary {
		return v.MarshalBinary()
	}
	value := reflect.ValueOf(pointer).Elem()
	d := describe(value.Type())
	if !d.isBinaryPointer {
		return d.encodeJSON(pointer)
	}
	// The methods may give no bytes at all, so a flag tells such a value from nil.
	flag := wire.Buffer(nil).Flag(!value.IsNil())
	if value.IsNil() {
		return flag, nil
	}
	v, _ := reflect.TypeAssert[binaryValue](value)
	encoded, err := v.MarshalBinary()
	return append(flag, encoded...), err
}

// decodeOther fills the zero value that a pointer points to.
func decodeOther(encoded []byte, pointer any) error {
	if v, isBinary := pointer.(binaryValue); isBinary {
		return v.UnmarshalBinary(encoded)
	}
	value := reflect.ValueOf(pointer).Elem()
	if !describe(value.Type()).isBinaryPointer {
		return decodeJSON(encoded, pointer)
	}
	r := wire.NewReader(encoded)
	if isSet := r.Flag(); !isSet {
		return r.Err()
	}
	value.Set(reflect.New(value.Type().Elem()))
	v, _ := reflect.TypeAssert[binaryValue](value)
	return v.UnmarshalBinary(r.Rest())
}
