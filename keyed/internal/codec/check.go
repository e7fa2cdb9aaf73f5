package codec

import (
	"cmp"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// Check returns the name by which members compare a type. It fails, naming the field and the
// remedy, if values of the type would not come back as they were. Only its first call is slow.
func Check[T any]() (name string, err error) {
	d := describe(reflect.TypeFor[T]())
	return d.name, d.err
}

// A description has what is known of the type of a whole value.
type description struct {
	name            string
	err             error
	isBinaryPointer bool
	mayPointToNil   bool // The type has a pointer to a pointer, a slice or a map.
}

var (
	qualifier    = regexp.MustCompile(`[\w./-]+\.`)
	descriptions sync.Map // It has a *description for each reflect.Type.
)

func describe(t reflect.Type) *description {
	stored, isKnown := descriptions.Load(t)
	if !isKnown {
		stored = newDescription(t)
		descriptions.Store(t, stored)
	}
	d, _ := stored.(*description)
	return d
}

func newDescription(t reflect.Type) *description {
	// The name has no packages, so that the type may move to another one.
	d := &description{name: qualifier.ReplaceAllString(t.String(), "")}
	path := strings.TrimLeft(d.name, "*")
	switch binary := reflect.TypeFor[binaryValue](); {
	case reflect.PointerTo(t).Implements(binary):
		d.err = binaryMethods.checkInheritance(t, path)
	case t.Kind() == reflect.Pointer && t.Implements(binary):
		d.isBinaryPointer = true
		d.err = binaryMethods.checkInheritance(t.Elem(), path)
		// Release 0.13 writes such a pointer as JSON. Under one name, each would misread the other.
		d.name += " (binary)"
	default:
		c := checker{seen: make(map[visit]bool)}
		d.err = c.check(t, place{path: path})
		d.mayPointToNil = c.mayPointToNil
	}
	return d
}

// A checker goes through a type that travels as JSON.
type checker struct {
	seen          map[visit]bool // It ends the walk through a type that contains itself.
	mayPointToNil bool
}

type visit struct {
	t       reflect.Type
	isInMap bool
}

// A place is where a type occurs within a value.
type place struct {
	path    string // An example is Session.Cart[].Price.
	isInMap bool   // The place is a part of a map's element, and so has no address.
}

func (c *checker) check(t reflect.Type, at place) error {
	if c.seen[visit{t, at.isInMap}] {
		return nil
	}
	c.seen[visit{t, at.isInMap}] = true
	if methods := methodsOf(t); methods != nil {
		return methods.check(t, at)
	}
	switch t.Kind() {
	case reflect.Pointer:
		c.mayPointToNil = c.mayPointToNil || mayBeNull(t.Elem())
		return c.check(t.Elem(), place{path: at.path})
	case reflect.Slice:
		return c.check(t.Elem(), place{path: at.path + "[]"})
	case reflect.Array:
		return c.check(t.Elem(), place{at.path + "[]", at.isInMap})
	case reflect.Map:
		return cmp.Or(checkKey(t.Key(), at.path), c.check(t.Elem(), place{at.path + "[]", true}))
	case reflect.Struct:
		return c.checkStruct(t, at)
	case reflect.Interface:
		return fmt.Errorf("%s has the interface type %v, so the type of its content would be lost: use a concrete type, or jsontext.Value for any JSON", at.path, t)
	}
	if !isScalar(t) {
		return fmt.Errorf("%s has the type %v, which JSON lacks: use another type, or leave the field out with the tag `json:\"-\"`", at.path, t)
	}
	return nil
}

func isNumber(t reflect.Type) bool {
	zero := reflect.Zero(t)
	return zero.CanInt() || zero.CanUint() || zero.CanFloat()
}

func isScalar(t reflect.Type) bool {
	return isNumber(t) || t.Kind() == reflect.String || t.Kind() == reflect.Bool
}

// checkKey checks the keys of a map, for which package json calls only the methods for text.
func checkKey(t reflect.Type, path string) error {
	switch kind := t.Kind(); {
	case kind == reflect.String && has(t, textMethods.readers):
		return fmt.Errorf("%s has keys of the type %v, which would be read by UnmarshalText but written as plain strings: use string", path, t)
	case kind == reflect.String:
		return nil
	case kind == reflect.Pointer || kind == reflect.Interface:
	case has(t, textMethods.writers) && !slices.ContainsFunc(textMethods.writers, t.Implements):
		return fmt.Errorf("%s has keys of the type %v, whose MarshalText cannot be called there: give it a value receiver", path, t)
	case textMethods.hasEither(t):
		return textMethods.check(t, place{path: "a key of " + path})
	case isNumber(t):
		return nil
	}
	return fmt.Errorf("%s has keys of the type %v: use strings, numbers, or values with MarshalText and UnmarshalText", path, t)
}

func (c *checker) checkStruct(t reflect.Type, at place) error {
	if err := c.checkFields(t, at, make(map[string]string), nil); err != nil {
		return err
	}
	// Package json reports the faults of a struct's tags when it first meets an object.
	if err := decodeJSON([]byte("{}"), reflect.New(t).Interface()); err != nil {
		return fmt.Errorf("%s: %w", at.path, err)
	}
	return nil
}

// checkFields checks the fields that a struct adds to a JSON object. paths has the field for each
// name that the object has so far, and outer has the structs that embed this one.
func (c *checker) checkFields(t reflect.Type, at place, paths map[string]string, outer []reflect.Type) error {
	if slices.Contains(outer, t) {
		return fmt.Errorf("%s embeds a struct in itself: give the embedded field a name", at.path)
	}
	for declared := range t.Fields() {
		f := readField(declared)
		here := place{at.path + "." + f.Name, at.isInMap && f.Type.Kind() != reflect.Pointer}
		var err error
		switch {
		case isLeftOut(declared):
		case !f.isReachable():
			err = unexported(t, here.path)
		case f.isFlattened():
			err = c.checkFields(f.target(), here, paths, append(outer, t))
		case paths[f.jsonName] != "":
			err = fmt.Errorf("%s and %s both have the name %q in JSON, so one would be lost: give one another name with a json tag", paths[f.jsonName], here.path, f.jsonName)
		default:
			paths[f.jsonName] = here.path
			err = cmp.Or(f.checkOptions(here.path), c.check(f.Type, here))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func unexported(owner reflect.Type, path string) error {
	return fmt.Errorf("%s is not exported, so it would be lost: export it, leave it out with the tag `json:\"-\"`, "+
		"or store %v in another form, such as that of MarshalText and UnmarshalText", path, owner)
}
