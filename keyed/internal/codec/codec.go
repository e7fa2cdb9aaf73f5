// Package codec turns the values, requests and answers of a table into bytes.
package codec

import (
	"encoding"
	"encoding/binary"
	"encoding/json"
	"math"
	"reflect"
	"regexp"
	"sync"

	"github.com/selkie-go/selkie/keyed/internal/wire"
)

// A binaryValue is a pointer to a value that has an encoding of its own.
type binaryValue interface {
	encoding.BinaryMarshaler
	encoding.BinaryUnmarshaler
}

// Encode returns bytes that may be those of the value.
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
	case binaryValue:
		return v.MarshalBinary()
	}
	return json.Marshal(&value)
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
	case binaryValue:
		err = v.UnmarshalBinary(encoded)
		return value, err
	default:
		err = json.Unmarshal(encoded, v)
		return value, err
	}
	return value, r.Err()
}

var (
	qualifier = regexp.MustCompile(`[\w./-]+\.`)
	typeNames sync.Map // It has the name of each reflect.Type.
)

// Name returns the name of a type without its packages, so that it may move to another one.
func Name[T any]() string {
	t := reflect.TypeFor[T]()
	name, isKnown := typeNames.Load(t)
	if !isKnown {
		name = qualifier.ReplaceAllString(t.String(), "")
		typeNames.Store(t, name)
	}
	text, _ := name.(string)
	return text
}
