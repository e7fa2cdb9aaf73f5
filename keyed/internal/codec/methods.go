package codec

import (
	"encoding"
	"encoding/json/v2"
	"fmt"
	"reflect"
	"slices"
)

// A methodPair describes the methods with which a type can encode itself in one format.
type methodPair struct {
	writer, reader   string         // These are the names that errors use.
	writers, readers []reflect.Type // A type needs one of each of these interfaces.
}

var (
	binaryMethods = &methodPair{
		writer: "MarshalBinary", writers: []reflect.Type{reflect.TypeFor[encoding.BinaryMarshaler]()},
		reader: "UnmarshalBinary", readers: []reflect.Type{reflect.TypeFor[encoding.BinaryUnmarshaler]()},
	}
	jsonMethods = &methodPair{
		writer: "MarshalJSON", writers: []reflect.Type{reflect.TypeFor[json.Marshaler](), reflect.TypeFor[json.MarshalerTo]()},
		reader: "UnmarshalJSON", readers: []reflect.Type{reflect.TypeFor[json.Unmarshaler](), reflect.TypeFor[json.UnmarshalerFrom]()},
	}
	textMethods = &methodPair{
		writer: "MarshalText", writers: []reflect.Type{reflect.TypeFor[encoding.TextMarshaler](), reflect.TypeFor[encoding.TextAppender]()},
		reader: "UnmarshalText", readers: []reflect.Type{reflect.TypeFor[encoding.TextUnmarshaler]()},
	}
)

// has reports whether a variable of a type has the methods of one of some interfaces.
func has(t reflect.Type, interfaces []reflect.Type) bool {
	return slices.ContainsFunc(interfaces, t.Implements) || slices.ContainsFunc(interfaces, reflect.PointerTo(t).Implements)
}

func (m *methodPair) hasEither(t reflect.Type) bool { return has(t, m.writers) || has(t, m.readers) }

// methodsOf returns the methods that package json calls for a type, or nil. It has none for a
// pointer or an interface, because it looks at the value behind those.
func methodsOf(t reflect.Type) *methodPair {
	switch {
	case t.Kind() == reflect.Pointer || t.Kind() == reflect.Interface:
		return nil
	case has(t, jsonMethods.writers):
		return jsonMethods
	case textMethods.hasEither(t):
		return textMethods
	case has(t, jsonMethods.readers):
		return jsonMethods
	}
	return nil
}

// check returns an error unless the methods can write and read a whole value of a type.
func (m *methodPair) check(t reflect.Type, at place) error {
	if err := m.checkInheritance(t, at.path); err != nil {
		return err
	}
	switch {
	case !has(t, m.readers):
		return fmt.Errorf("%s has the type %v, which has %s but no %s: add that method, or use another type", at.path, t, m.writer, m.reader)
	case !has(t, m.writers):
		return fmt.Errorf("%s has the type %v, which has %s but no %s: add that method, or use another type", at.path, t, m.reader, m.writer)
	case at.isInMap && !slices.ContainsFunc(m.writers, t.Implements):
		return fmt.Errorf("%s is stored in a map, where the %s of *%v cannot be called: use a pointer to it", at.path, m.writer, t)
	}
	return nil
}

// checkInheritance refuses a struct that may have the methods from an embedded field, and has more
// than that field. Reflection cannot tell whether the struct overrides them.
func (m *methodPair) checkInheritance(t reflect.Type, path string) error {
	if t.Kind() != reflect.Struct {
		return nil
	}
	for embedded := range t.Fields() {
		if !embedded.Anonymous || !m.hasEither(embedded.Type) {
			continue
		}
		for other := range t.Fields() {
			if other.Name != embedded.Name && !isLeftOut(other) {
				return fmt.Errorf("%s embeds %v, whose %s knows nothing of the field %s: give the embedded field a name", path, embedded.Type, m.writer, other.Name)
			}
		}
		if kind := embedded.Type.Kind(); kind == reflect.Pointer || kind == reflect.Interface {
			return fmt.Errorf("%s embeds %v, whose %s would be called on nil: give the embedded field a name", path, embedded.Type, m.reader)
		}
		if err := m.checkInheritance(embedded.Type, path+"."+embedded.Name); err != nil {
			return err
		}
	}
	return nil
}
