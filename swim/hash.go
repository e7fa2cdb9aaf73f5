package swim

import (
	"math/bits"
	"reflect"
)

// Hash returns a hash of everything that decides what this core does next, except its
// randomness and counters. It is equal for cores that got the same inputs, in any process. It
// looks at everything, so use it for tests and simulation. Pointers, interfaces and floats inside of
// an identity are left out.
func (c *Core[ID, Addr]) Hash() uint64 { return hashValue(0, reflect.ValueOf(c).Elem()) }

// hashValue adds a value to a hash. So a new field of a part is covered without a change here.
//
// It leaves out fields with the tag hash:"-", which are counters or reused memory. It also leaves out
// fields that refer to something else: pointers, interfaces and functions.
func hashValue(sum uint64, v reflect.Value) uint64 {
	if !v.IsValid() || v.IsZero() {
		return mix(sum, 0)
	}
	switch kind := v.Kind(); {
	case kind == reflect.Bool:
		return mix(sum, 1)
	case v.CanInt():
		return mix(sum, uint64(v.Int()))
	case v.CanUint():
		return mix(sum, v.Uint())
	case kind == reflect.Struct:
		for i := range v.NumField() {
			if field := v.Field(i); !field.IsZero() && !isLeftOut(v.Type(), i, field.Kind()) {
				sum = hashValue(mix(sum, uint64(i)), field)
			}
		}
	case kind == reflect.Slice || kind == reflect.Array || kind == reflect.String:
		sum = mix(sum, uint64(v.Len()))
		for i := range v.Len() {
			sum = hashValue(sum, reflect.Indirect(v.Index(i)))
		}
	case kind == reflect.Map:
		for key, value := range v.Seq2() { // the order does not matter in a sum
			sum += hashValue(hashValue(0, key), value)
		}
	}
	return sum
}

func isLeftOut(t reflect.Type, field int, kind reflect.Kind) bool {
	return kind == reflect.Pointer || kind == reflect.Interface || kind == reflect.Func || t.Field(field).Tag == `hash:"-"`
}

func mix(sum, value uint64) uint64 { return bits.RotateLeft64((sum^value)*0x9e3779b97f4a7c15, 29) + 1 }
