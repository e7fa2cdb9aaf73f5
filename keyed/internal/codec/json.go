package codec

import (
	jsonv1 "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"reflect"
)

var (
	// The format is that of package encoding/json, which hosts of release 0.13 read and write. It
	// also suits a table better than the defaults of v2: it has durations, tells nil from empty, and
	// sorts maps, so that a value that is set again counts as unchanged.
	format = json.JoinOptions(jsonv1.DefaultOptionsV1(), jsonv1.ReportErrorsWithLegacySemantics(false))

	// Writing fails where that package would change a value. Escapes would only waste space.
	writing = json.JoinOptions(format,
		jsontext.AllowInvalidUTF8(false), jsontext.AllowDuplicateNames(false),
		jsontext.EscapeForHTML(false), jsontext.EscapeForJS(false))

	// These options cost a call for every element of a value, so only types that need them get them.
	writingPointersToNil = json.JoinOptions(writing, json.WithMarshalers(json.MarshalToFunc(refusePointerToNil)))
)

func (d *description) encodeJSON(pointer any) ([]byte, error) {
	if d.mayPointToNil {
		return json.Marshal(pointer, writingPointersToNil)
	}
	return json.Marshal(pointer, writing)
}

func decodeJSON(encoded []byte, pointer any) error { return json.Unmarshal(encoded, pointer, format) }

var errPointerToNil = errors.New("a pointer to nil would come back as a nil pointer, so point to an empty value instead")

// refusePointerToNil is given the address of each element of a value.
func refusePointerToNil(_ *jsontext.Encoder, address any) error {
	v := reflect.ValueOf(address).Elem()
	if v.Kind() == reflect.Pointer && !v.IsNil() && mayBeNull(v.Type().Elem()) && v.Elem().IsNil() {
		return errPointerToNil
	}
	return errors.ErrUnsupported // This asks for the usual encoding.
}

// mayBeNull reports whether a type has the value nil, and no method that says how to write it.
func mayBeNull(t reflect.Type) bool {
	kind := t.Kind()
	return (kind == reflect.Pointer || kind == reflect.Slice || kind == reflect.Map) && methodsOf(t) == nil
}
