package sim

import (
	"fmt"
	"reflect"

	"github.com/selkie-go/selkie/swim"
)

// This file walks the fields of a plan by reflection. So a new kind of fault can be
// printed and shrunk without further code.

// A field is a field somewhere in a plan.
type field struct {
	path    string
	value   reflect.Value // can be set if the plan was passed as a pointer
	trivial reflect.Value // the default value
}

// fieldsOf calls yield for all numbers, booleans and structs below a struct, in a fixed
// order. A struct comes before its fields. The defaults of a configuration are those of
// usual. A zero configuration has no fields.
func fieldsOf(of reflect.Value, usual swim.Config, yield func(field)) {
	walk("", of, reflect.Zero(of.Type()), reflect.ValueOf(usual), yield)
}

func walk(path string, v, trivial, usual reflect.Value, yield func(field)) {
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			walk(path, v.Elem(), reflect.Zero(v.Type().Elem()), usual, yield)
		}
	case reflect.Struct:
		if path != "" {
			yield(field{path, v, trivial})
		}
		if v.Type() == usual.Type() {
			if v.IsZero() {
				return
			}
			trivial = usual
		}
		for i := range v.NumField() {
			if v.Type().Field(i).IsExported() {
				walk(nested(path, v.Type().Field(i).Name), v.Field(i), trivial.Field(i), usual, yield)
			}
		}
	case reflect.Bool, reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64, reflect.Float64,
		reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		yield(field{path, v, trivial})
	}
}

func nested(path, name string) string {
	if path == "" {
		return name
	}
	return path + "." + name
}

// unusual returns the fields that differ from their defaults, in the form "Loss=0.1".
func unusual(of any, usual swim.Config) []string {
	var found []string
	fieldsOf(reflect.ValueOf(of), usual, func(f field) {
		if f.value.Kind() != reflect.Struct && !f.value.Equal(f.trivial) {
			found = append(found, fmt.Sprintf("%s=%v", f.path, f.value.Interface()))
		}
	})
	return found
}
